package daemon

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"slices"

	"rhid/internal/config"
	"rhid/internal/sys/async"
)

// watchCertificates picks up the certificate and client CAs when they are renewed on disk, until ctx ends.
func (e *endpoint) watchCertificates(ctx context.Context) {
	var lastError string
	for async.Sleep(ctx, e.retry) {
		switch err := errors.Join(e.renewCertificate(), e.renewClientCAs()); {
		case err == nil:
			lastError = ""
		case err.Error() != lastError:
			// This raises no alarm, because the certificate and the key are often replaced one after the other.
			lastError = err.Error()
			e.log.Warn("certificate files are unusable, keeping the loaded certificate", "endpoint", e.key, "error", err)
		}
	}
}

func (e *endpoint) renewClientCAs() error {
	loaded := e.tls.Load()
	if loaded == nil || e.clientCAs == nil {
		return nil
	}
	pool, err := e.clientCAs(config.ReadFile)
	if err != nil || pool.Equal(loaded.ClientCAs) {
		return err
	}
	renewed := loaded.Clone()
	renewed.ClientCAs = pool
	if e.tls.CompareAndSwap(loaded, renewed) { // a concurrent reload wins
		e.log.Info("loaded renewed client CAs", "endpoint", e.key)
	}
	return nil
}

func (e *endpoint) renewCertificate() error {
	loaded := e.tls.Load()
	if loaded == nil {
		return nil // serve is still retrying the first read
	}
	cert, err := e.conf.TLS.Certificate(config.ReadFile)
	if err != nil {
		return err
	}
	if slices.EqualFunc(cert.Certificate, loaded.Certificates[0].Certificate, bytes.Equal) {
		return nil
	}
	renewed := loaded.Clone()
	renewed.Certificates = []tls.Certificate{*cert}
	if e.tls.CompareAndSwap(loaded, renewed) { // a concurrent reload wins
		e.log.Info("loaded a renewed certificate", "endpoint", e.key, "expires", cert.Leaf.NotAfter)
	}
	return nil
}
