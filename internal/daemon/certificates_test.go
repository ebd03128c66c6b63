package daemon

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
)

func TestTargetsOfACheckShareTheCertificateAlarm(t *testing.T) {
	got := certificateAlarms(map[string]string{"web@10.9.0.2:443": "later", "web@10.9.0.1:443": "soon", "ldap": "soon"})
	want := []control.Alarm{
		{Code: "certificate-expiring", What: "ldap", Detail: "check ldap: soon"},
		{Code: "certificate-expiring", What: "web", Detail: "check web@10.9.0.1:443: soon; 2 targets of this check have such a warning"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
