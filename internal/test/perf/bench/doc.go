// Package bench measures a running daemon from outside: `make bench`. It uses the real binary and real TCP checks,
// and times what a BGP neighbour reads from its socket.
package bench
