package codec

import (
	"fmt"
	"net/netip"
)

// Notification is a NOTIFICATION message, received or to be sent.
type Notification struct {
	Code, Subcode uint8
	Detail        string // shutdown communication (RFC 8203), or details of the error
	Data          []byte // the Data field to send
}

// Error returns a human-readable description.
func (n *Notification) Error() string {
	t := notificationName(n.Code, n.Subcode)
	if n.Detail != "" {
		t += fmt.Sprintf(", %q", n.Detail)
	}
	return t
}

func notificationName(code, subcode uint8) string {
	main := [...]string{1: "message header error", 2: "OPEN message error", 3: "UPDATE message error", 4: "hold timer expired",
		5: "state machine error", 6: "cease", 7: "ROUTE-REFRESH message error", 8: "send hold timer expired"}
	subs := [...][]string{
		1: {1: "connection not synchronized", 2: "bad message length", 3: "bad message type"},
		2: {1: "unsupported version", 2: "bad peer AS", 3: "bad BGP identifier", 4: "unsupported optional parameter",
			6: "unacceptable hold time", 7: "unsupported capability", 11: "role mismatch"},
		3: {1: "malformed attribute list", 2: "unrecognized well-known attribute", 3: "missing well-known attribute",
			4: "attribute flags error", 5: "attribute length error", 6: "invalid ORIGIN", 8: "invalid NEXT_HOP", 9: "optional attribute error",
			10: "invalid network field", 11: "malformed AS_PATH"},
		5: {1: "unexpected message in OpenSent", 2: "unexpected message in OpenConfirm", 3: "unexpected message in Established"},
		6: {1: "maximum number of prefixes reached", 2: "administrative shutdown", 3: "peer de-configured", 4: "administrative reset",
			5: "connection rejected", 6: "other configuration change", 7: "connection collision resolution", 8: "out of resources",
			9: "hard reset", 10: "BFD down"},
		7: {1: "invalid message length"},
	}
	name := "unknown"
	if int(code) < len(main) && main[code] != "" {
		name = main[code]
	}
	if int(code) < len(subs) && int(subcode) < len(subs[code]) && subs[code][subcode] != "" {
		name += ": " + subs[code][subcode]
	}
	return fmt.Sprintf("%s (%d/%d)", name, code, subcode)
}

// Advice suggests a fix for a received NOTIFICATION, or returns "".
func (n *Notification) Advice(asn uint32, local netip.Addr) string {
	switch [2]uint8{n.Code, n.Subcode} {
	case [2]uint8{2, 2}:
		return fmt.Sprintf("; it is configured for another AS than %d at %v", asn, local)
	case [2]uint8{2, 3}:
		return "; another host has the same router id, or the router itself"
	case [2]uint8{2, 6}:
		return "; it demands a longer one: raise bgp.hold, or this router's hold, to its minimum, and use BFD for speed"
	case [2]uint8{2, 11}:
		return "; set this router's role to customer if it is a provider, to rs-client for a route server, or to peer"
	case [2]uint8{6, 1}:
		return "; raise its limit of prefixes for this host, and clear the session there"
	case [2]uint8{6, 3}, [2]uint8{6, 5}:
		return "; is this host configured there?"
	case [2]uint8{6, 2}:
		return "; it is shut down in the router's configuration"
	}
	return ""
}
