package probe

import "rhid/checks"

type httpsOptions struct {
	httpOptions   `yaml:",inline"`
	clientTLS     `yaml:",inline"`
	expiryWarning `yaml:",inline"`
}

func (o *httpsOptions) Problems() checks.Problems {
	return append(o.httpOptions.Problems(), o.tlsProblems(true, "")...)
}

func (o *httpsOptions) Prober(t checks.Target) (checks.Prober, error) {
	p, err := o.probeOf(t, "https", &o.clientTLS)
	if err != nil {
		return nil, err
	}
	p.expiry = o.expiryWarning
	return p, nil
}
