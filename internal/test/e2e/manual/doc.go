// Package manual runs the README, the tutorials and other pages as they are printed, and compares their output.
// With -update it writes the output into the pages. The package deployment has the production page and the routine jobs.
package manual
