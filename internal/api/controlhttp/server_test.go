package controlhttp

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/services"
)

// source answers with fixed values; the server is what is under test.
type source struct {
	control.Source
	events  []control.Event
	intent  chan control.Intent
	reports []control.Report
}

func (s *source) Status(context.Context) (control.Status, error) {
	return control.Status{Node: "lb-1", Alarms: []control.Alarm{{What: "ok\nALARM\tforged\u2028x", Detail: "one line"}},
		Parts: map[string][]string{"a\r\nb": {"c\vd"}}, Services: []control.Service{{Name: "atm", Verdict: services.Announce}}}, nil
}

func (s *source) Explain(_ context.Context, name string) (control.Explanation, error) {
	if name != "e sign/ature" {
		return control.Explanation{}, fmt.Errorf("service %q: %w", name, control.ErrNotFound)
	}
	return control.Explanation{Pool: "2 of 2"}, nil
}

func (s *source) Events(ctx context.Context, since uint64) ([]control.Event, error) {
	if int(since) < len(s.events) {
		return s.events[since:], nil
	}
	<-ctx.Done()
	return nil, nil
}

func (s *source) Held(context.Context, time.Time) ([]control.Held, error) {
	return []control.Held{}, nil
}

func (s *source) RecentOutages(context.Context, time.Time) ([]control.ServiceOutage, error) {
	return []control.ServiceOutage{}, nil
}

func (s *source) ReloadWith(context.Context, control.ReloadRequest) (control.ReloadResult, error) {
	return control.ReloadResult{}, errors.New("rhid.yaml:3:1: wrong")
}

func (s *source) Preview(_ context.Context, text string) (services.Outlook, error) {
	return services.Outlook{Full: []string{text}}, nil
}

func (s *source) Intend(_ context.Context, i control.Intent) error {
	if i.Subject != "node:lb-1" {
		return fmt.Errorf("%w: no such subject", control.ErrRefused)
	}
	s.intent <- i
	return nil
}

func (s *source) Servers(context.Context, []string) (control.Servers, error) {
	return control.Servers{Servers: []control.Server{}}, nil
}

func (s *source) Foresee(_ context.Context, f []string) (services.Outlook, error) {
	return services.Outlook{Fail: f}, nil
}

func (s *source) Report(_ context.Context, rs []control.Report) error {
	if rs[0].Service != "atm" {
		return fmt.Errorf("service %q: %w", rs[0].Service, control.ErrNotFound)
	}
	s.reports = append(s.reports, rs...)
	return nil
}

func (s *source) Checks(_ context.Context, of, node string) ([]control.CheckState, error) {
	if node == "lb-9" {
		return nil, fmt.Errorf("%w: lb-9 is dead", control.ErrAway)
	}
	return []control.CheckState{{ID: of, State: checks.Abstains}}, nil
}

func (s *source) TestCheck(_ context.Context, name string) ([]control.CheckTest, error) {
	if name != "atm-echo@10.9.1.1:9100" {
		return nil, fmt.Errorf("check %q: %w", name, control.ErrNotFound)
	}
	return []control.CheckTest{{ID: name, Result: checks.Result{OK: true}}}, nil
}

func (s *source) RotateKey(_ context.Context, key []byte) error {
	if string(key) != "0123456789abcdef" {
		return errors.New("another key")
	}
	return nil
}

func (s *source) AddKey(_ context.Context, key []byte) error {
	return fmt.Errorf("added %s", key)
}

func (s *source) TrustNode(_ context.Context, t control.Trust) (control.Trust, error) {
	t.PublicKey = "new"
	return t, nil
}

func (s *source) DrillReport(context.Context, string) (control.DrillReport, error) {
	return control.DrillReport{}, control.ErrNotFound
}

func (s *source) ExplainName(context.Context, string, netip.Addr) (control.NameExplanation, error) {
	return control.NameExplanation{}, control.ErrNotFound
}

func serve(t *testing.T) (string, *Client, *source) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "s")
	l, err := Listen(path, "")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	src := &source{intent: make(chan control.Intent, 1), events: []control.Event{{Seq: 1, What: "up"}, {Seq: 2, What: "down"}}}
	go func() { done <- Serve(ctx, l, src, slog.New(slog.DiscardHandler)) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return path, NewClient(path), src
}

func TestRoundTrip(t *testing.T) {
	path, c, _ := serve(t)
	st, err := c.Status(t.Context())
	if err != nil || st.Node != "lb-1" || st.Services[0].Verdict != services.Announce {
		t.Errorf("status: %+v, %v", st, err)
	}
	if _, err := c.Explain(t.Context(), "nope"); !errors.Is(err, control.ErrNotFound) {
		t.Errorf("an unknown service: %v", err)
	}
	if e, err := c.Explain(t.Context(), "e sign/ature"); err != nil || e.Pool != "2 of 2" {
		t.Errorf("a name with a blank and a slash: %+v, %v", e, err)
	}
	evs, err := c.Events(t.Context(), 1, 0)
	if d := cmp.Diff([]control.Event{{Seq: 2, What: "down"}}, evs); d != "" || err != nil {
		t.Errorf("events: %v\n%s", err, d)
	}
	if evs, err := c.Events(t.Context(), 2, 10*time.Millisecond); err != nil || len(evs) != 0 {
		t.Errorf("no more events: %v, %v", evs, err)
	}
	if err := c.Reload(t.Context(), false); err == nil || err.Error() != "rhid.yaml:3:1: wrong" {
		t.Errorf("a refused reload: %v", err)
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o660 {
		t.Errorf("mode of the socket: %v, %v", info.Mode(), err)
	}
}

// Without systemd, /run/rhid does not exist at the first run.
func TestFirstRunMakesTheSocketsDirectory(t *testing.T) {
	path := filepath.Join(t.TempDir(), "rhid", "rhid.sock")
	l, err := Listen(path, "")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if _, err := Listen(filepath.Join(t.TempDir(), "a", "typing", "error.sock"), ""); err == nil {
		t.Error("a whole path was made for a socket")
	}
}

func TestListen(t *testing.T) {
	path, _, _ := serve(t)
	if _, err := Listen(path, ""); err == nil || !strings.Contains(err.Error(), "another rhid answers") {
		t.Errorf("a second daemon on the same socket: %v", err)
	}
	stale := filepath.Join(t.TempDir(), "stale")
	l, err := net.Listen("unix", stale)
	if err != nil {
		t.Fatal(err)
	}
	l.(*net.UnixListener).SetUnlinkOnClose(false)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	l, err = Listen(stale, "")
	if err != nil {
		t.Fatalf("a socket that a dead daemon left: %v", err)
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	if _, err := Listen(filepath.Join(t.TempDir(), "x"), "no-such-group"); err == nil || !strings.Contains(err.Error(), "control.group") {
		t.Errorf("an unknown group: %v", err)
	}
}

func TestUnreachable(t *testing.T) {
	_, err := NewClient(filepath.Join(t.TempDir(), "none")).Status(t.Context())
	if !errors.Is(err, ErrUnreachable) {
		t.Errorf("got %v", err)
	}
}

// The caller's identity comes from the socket, not from the request.
func TestIntend(t *testing.T) {
	_, c, src := serve(t)
	if err := c.Intend(t.Context(), control.Intent{Kind: "drain", Subject: "node:lb-1", Why: "CHG1", For: checks.Millis(time.Hour),
		Who: "somebody else"}); err != nil {
		t.Fatal(err)
	}
	got := <-src.intent
	uid := fmt.Sprintf("uid %d", os.Getuid())
	if got.Why != "CHG1" || time.Duration(got.For) != time.Hour || (!strings.HasSuffix(got.Who, uid+")") && got.Who != uid) {
		t.Errorf("got %+v", got)
	}
	if err := c.Intend(t.Context(), control.Intent{Kind: "drain", Subject: "node:zz"}); err == nil ||
		!strings.Contains(err.Error(), "no such subject") {
		t.Errorf("a wrong subject: %v", err)
	}
	if of, err := c.Checks(t.Context(), "a/b c", ""); err != nil || len(of) != 1 || of[0].ID != "a/b c" || of[0].State != checks.Abstains {
		t.Errorf("Checks: %+v, %v", of, err)
	}
	if _, err := c.Checks(t.Context(), "atm", "lb-9"); !errors.Is(err, control.ErrAway) || err.Error() != "out of reach: lb-9 is dead" {
		t.Errorf("Checks of a dead node: %v", err)
	}
	if ran, err := c.TestCheck(t.Context(), "atm-echo@10.9.1.1:9100"); err != nil || len(ran) != 1 || !ran[0].Result.OK {
		t.Errorf("TestCheck: %+v, %v", ran, err)
	}
	if _, err := c.TestCheck(t.Context(), "nobody"); !errors.Is(err, control.ErrNotFound) {
		t.Errorf("a check that does not exist: %v", err)
	}
	if o, err := c.Preview(t.Context(), "services: []"); err != nil || !slices.Equal(o.Full, []string{"services: []"}) {
		t.Errorf("preview: %+v, %v", o, err)
	}
	o, err := c.Foresee(t.Context(), []string{"node:a", "site:b"})
	if d := cmp.Diff([]string{"node:a", "site:b"}, o.Fail); d != "" || err != nil {
		t.Errorf("foresee: %v\n%s", err, d)
	}
	if err := c.RotateKey(t.Context(), []byte("0123456789abcdef")); err != nil {
		t.Errorf("rotate: %v", err)
	}
	if err := c.AddKey(t.Context(), []byte("a key")); err == nil || err.Error() != "added a key" {
		t.Errorf("add: %v", err)
	}
	if tr, err := c.TrustNode(t.Context(), "lb-3"); err != nil || tr.Node != "lb-3" || tr.PublicKey != "new" ||
		!strings.Contains(tr.Who, "uid") {
		t.Errorf("trust: %+v, %v", tr, err)
	}
}
