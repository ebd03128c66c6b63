package doctor

import (
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/config"
)

func TestProtectionIsSuggestedUntilItIsSet(t *testing.T) {
	findings := Configuration(new(config.Config), "a", "rhid.yaml")
	if len(findings) != 1 || findings[0].Code != "unprotected" || findings[0].Severity != control.SeverityInfo {
		t.Errorf("without the key: %+v", findings)
	}
	if findings := Configuration(&config.Config{ConfirmRemovals: true}, "a", "rhid.yaml"); len(findings) > 0 {
		t.Errorf("with the key: %+v", findings)
	}
}
