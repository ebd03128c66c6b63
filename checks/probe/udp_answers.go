package probe

// The methods in this file tell the daemon at which UDP ports the clients, too, can expect an answer.

// ExpectsUDPAnswer reports whether the check fails unless its target answers a datagram.
func (o *udpOptions) ExpectsUDPAnswer() bool { return o.Silence != "ok" }

// ExpectsUDPAnswer reports whether the check asks over UDP.
func (o *dnsOptions) ExpectsUDPAnswer() bool { return o.Transport != "tcp" }

// ExpectsUDPAnswer is always true, because even a rejection is an answer.
func (o *radiusOptions) ExpectsUDPAnswer() bool { return true }

// UDPRequest returns the datagram that the check sends. `rhid doctor` sends it to the VIP, to see from where the answer comes.
func (o *udpOptions) UDPRequest() []byte {
	request, _ := unhex(o.SendHex) // validated by Problems
	return append(request, o.Send...)
}
