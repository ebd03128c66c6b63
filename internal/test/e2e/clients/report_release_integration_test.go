//go:build integration

package clients

import (
	"testing"

	"rhid/internal/test/lab"
)

func TestReportAcrossV08Release(t *testing.T) {
	t.Parallel()
	testReportAcrossRelease(t, lab.V08Release)
}

func TestReportAcrossV07Release(t *testing.T) {
	t.Parallel()
	testReportAcrossRelease(t, lab.V07Release)
}

func TestReportAcrossV06Release(t *testing.T) {
	t.Parallel()
	testReportAcrossRelease(t, lab.V06Release)
}

func TestReportAcrossV05Release(t *testing.T) {
	t.Parallel()
	testReportAcrossRelease(t, lab.V05Release)
}
