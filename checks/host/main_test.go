package host

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/checks/checktest"
)

const probeLimit = checktest.ProbeLimit // for probes that should finish

// shortLimit is the timeout of probes that should time out.
const shortLimit = checktest.ShortLimit

// probeOnce makes one probe, see checktest.ProbeOnce.
func probeOnce(t *testing.T, o checks.Options, to checks.Target) checks.Result {
	t.Helper()
	p, err := newProber(o, to)
	if err != nil {
		t.Fatal(err)
	}
	return checktest.ProbeOnce(t, p, to.Limit)
}

// outcome is what a test expects of a Result.
type outcome struct {
	OK     bool
	Cause  checks.Cause
	Detail string
}

func wantOutcome(t *testing.T, res checks.Result, want outcome) {
	t.Helper()
	if d := cmp.Diff(want, outcome{res.OK, res.Cause, res.Detail}); d != "" {
		t.Errorf("result (-want +got):\n%s", d)
	}
}

// typeOfOptions returns the check type of o.
func typeOfOptions(o checks.Options) checks.Type {
	for _, typ := range Types() {
		if reflect.TypeOf(typ.New()) == reflect.TypeOf(o) {
			return typ
		}
	}
	panic(fmt.Sprintf("%T are the options of no type", o))
}

// newProber creates a prober through Type.NewProber, as the daemon does.
func newProber(o checks.Options, to checks.Target) (checks.Prober, error) {
	return typeOfOptions(o).NewProber(o, to, checks.Common{})
}
