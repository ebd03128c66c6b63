// Package workloads tests rhid beside real HAProxy with many workloads at once, each as a service of its own: an ordinary
// day, on which rhid must do nothing, and real faults behind the proxy. To add a case, add a row to a table of workloads.
package workloads
