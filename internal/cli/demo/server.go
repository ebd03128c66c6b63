package demo

import (
	"fmt"
	"net"
)

// Serve is the server on each host, where a bank has HAProxy. It answers every connection with name, until it is killed.
func Serve(address, name string) error {
	listener, err := net.Listen("tcp4", address)
	if err != nil {
		return fmt.Errorf("starting the demo's server: %w", err)
	}
	for {
		conn, err := listener.Accept()
		if err != nil {
			return fmt.Errorf("the demo's server: %w", err)
		}
		fmt.Fprint(conn, name)
		conn.Close()
	}
}
