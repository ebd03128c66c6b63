package model

import (
	"testing"

	"rhid/checks"
	"rhid/services"
)

// What a check says of its dependency means the same to the decision.
func TestDependencyMeansTheSame(t *testing.T) {
	for c, s := range map[checks.Dependency]services.Dependency{
		checks.DependsAuto: services.DependsAuto, checks.DependsLocal: services.DependsLocal, checks.DependsShared: services.DependsShared,
	} {
		if got := services.Dependency(c); got != s {
			t.Errorf("%d became %d, want %d", c, got, s)
		}
	}
}
