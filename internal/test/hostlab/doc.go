// Package hostlab gives a lab hosts that are like a user's: each has its own systemd and sshd, and gets rhid from the package.
// Its Reader types the commands of a page of the manual on those hosts, and compares their output with the page.
package hostlab
