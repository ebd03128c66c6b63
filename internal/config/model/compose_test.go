package model

import (
	"testing"

	"rhid/checks"
	"rhid/services"
)

// The Dependency constants of checks and services have the same values.
func TestDependencyConstantsMatch(t *testing.T) {
	for c, s := range map[checks.Dependency]services.Dependency{
		checks.DependsAuto: services.DependsAuto, checks.DependsLocal: services.DependsLocal, checks.DependsShared: services.DependsShared,
	} {
		if got := services.Dependency(c); got != s {
			t.Errorf("%d became %d, want %d", c, got, s)
		}
	}
}
