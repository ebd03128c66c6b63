//go:build integration

package clients

import (
	"testing"

	"rhid/internal/test/lab"
)

func TestReportAcrossV05Release(t *testing.T) {
	t.Parallel()
	testReportAcrossRelease(t, lab.V05Release)
}
