package labcluster

import (
	"testing"

	"rhid/internal/test/lab"
)

// Join returns the cluster on the named hosts of a lab that already runs.
func Join(tb testing.TB, l *lab.Lab, hosts ...string) *Cluster {
	tb.Helper()
	c := &Cluster{Lab: l, tb: tb}
	for _, name := range hosts {
		c.Hosts = append(c.Hosts, l.Node(name))
	}
	return c
}
