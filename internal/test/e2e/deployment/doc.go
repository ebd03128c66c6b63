// Package deployment tests the reference deployment as the production page builds it, from the package and under systemd.
// TestWeek adds the routine jobs and the faults that an operator meets. The files ospf_* test its variants with OSPF.
package deployment
