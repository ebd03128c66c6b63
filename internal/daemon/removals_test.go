package daemon

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
)

func TestProtectedRemovalNeedsYes(t *testing.T) {
	r := newRig(t)
	a := svc("a", vipA, listen(t, "").Addr().String())
	b := svc("b", vipB, listen(t, "").Addr().String())
	r.write(a, b)
	r.start()
	r.routes(vipA, vipB)
	running := r.status().Config

	r.write(a)
	r.edit("vip: {bind: never}", "vip: {bind: never}\nconfirm_removals: false")
	preview, err := r.client.Preview(t.Context(), "")
	want := []string{"service b", "VIP " + vipB + " of b", "the protection of confirm_removals"}
	if diff := cmp.Diff(want, preview.Removals); diff != "" || err != nil {
		t.Errorf("the preview: %v\n%s", err, diff)
	}
	r.daemon.signal(syscall.SIGHUP)
	r.eventually("SIGHUP is refused", func() error {
		return same([]string{strings.Split(r.status().Config.LastError, ",")[0]}, []string{"it removes service b"})
	})
	for _, request := range []control.ReloadRequest{{}, {Force: true}, {ConfirmWithin: time.Minute}} {
		if _, err := r.client.ReloadWith(t.Context(), request); err == nil || !strings.Contains(err.Error(), "rhid reload --yes") {
			t.Errorf("%+v: %v", request, err)
		}
	}
	if now := r.status().Config; now.Digest != running.Digest || !now.ConfirmRemovals {
		t.Fatalf("the refused file is in force: %+v", now)
	}
	r.routes(vipA, vipB)

	if _, err := r.client.ReloadWith(t.Context(), control.ReloadRequest{Yes: true}); err != nil {
		t.Fatal(err)
	}
	r.routes(vipA)
	if now := r.status().Config; now.ConfirmRemovals || now.LastError != "" {
		t.Errorf("after the confirmed reload: %+v", now)
	}
}

// Undoing an addition removes a service, both when the time is up and when a rollout puts the previous file back.
func TestProtectionLetsAProvisionalReloadBeUndone(t *testing.T) {
	r := newRig(t)
	a := svc("a", vipA, listen(t, "").Addr().String())
	b := svc("b", vipB, listen(t, "").Addr().String())
	reload := func(within time.Duration, services ...string) {
		t.Helper()
		r.write(services...)
		if _, err := r.client.ReloadWith(t.Context(), control.ReloadRequest{ConfirmWithin: within}); err != nil {
			t.Fatal(err)
		}
	}
	r.write(a)
	r.start()
	r.routes(vipA)
	first := r.status().Config.Digest

	reload(time.Hour, a, b)
	r.routes(vipA, vipB)
	reload(0, a)
	r.routes(vipA)

	reload(time.Millisecond, a, b)
	r.eventually("the rollback", func() error { return same([]string{r.status().Config.Digest}, []string{first}) })
	r.routes(vipA)
}

func TestAdviceToRestartNamesTheRemovals(t *testing.T) {
	r := newRig(t)
	a := svc("a", vipA, listen(t, "").Addr().String())
	b := svc("b", vipB, listen(t, "").Addr().String())
	r.write(a, b)
	r.start()
	r.routes(vipA, vipB)
	r.write(a)
	r.edit("cluster: {", "cluster: {name: other, ")
	err := reloadVia(t.Context(), r.client)
	if err == nil || !strings.Contains(err.Error(), "it removes service b") || !strings.HasSuffix(err.Error(), "restart the daemon") {
		t.Errorf("the refusal: %v", err)
	}
}
