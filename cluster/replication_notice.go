package cluster

// In a small cluster gossip transmits a record only three times, on whichever packets leave next. It often misses a
// peer that cannot hear the record's origin, which would then wait seconds for an exchange of digests. So every
// node also sends all peers the stamps of the records that it relays, and a peer fetches those that it lacks.

// scheduleNotice adds a relayed record to the next notice. Notices cost a packet for each pair of nodes, so a large
// cluster relies on gossip, which transmits more often there.
func (c *Cluster) scheduleNotice(s stamp) {
	if len(c.peers) > 1 && len(c.peers) < maxBurstNodes {
		c.notices[s.key] = s
	}
}

// sendNotice sends at most one packet to each peer. It bypasses the outboxes, where it could delay records and requests.
func (c *Cluster) sendNotice() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.notices) == 0 {
		return
	}
	packet := c.nextNotice()
	for _, p := range c.peers {
		if to := c.memberOf(p); p.alive {
			c.spawn(func() { _ = c.list.SendBestEffort(to, packet) }) // digests repair a loss
		}
	}
}

// nextNotice dequeues and encodes as many stamps as fit a packet.
func (c *Cluster) nextNotice() (packet []byte) {
	m := &message{kind: messageNotice, from: c.s.Self}
	for key, s := range c.notices {
		m.stamps = append(m.stamps, s)
		longer := m.encode(c.protocolVersion())
		if packet != nil && len(longer) > c.packetLimit() {
			break
		}
		packet = longer
		delete(c.notices, key)
	}
	return packet
}
