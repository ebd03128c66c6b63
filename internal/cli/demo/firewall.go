package demo

import (
	"encoding/binary"
	"fmt"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

func firewallTable() *nftables.Table {
	return &nftables.Table{Name: "firewall", Family: nftables.TableFamilyIPv4}
}

// blockService loads the rule `ip daddr VIP tcp dport PORT drop`. The health check uses the host's own address, and so still passes.
func (n *namespaces) blockService(name string) error {
	const destinationAddress, destinationPort = 16, 2 // offsets in the IP and TCP headers
	return n.changeFirewall(name, func(conn *nftables.Conn) {
		table := conn.AddTable(firewallTable())
		chain := conn.AddChain(&nftables.Chain{
			Table: table, Name: "input", Type: nftables.ChainTypeFilter,
			Hooknum: nftables.ChainHookInput, Priority: nftables.ChainPriorityFilter,
		})
		conn.AddRule(&nftables.Rule{Table: table, Chain: chain, Exprs: []expr.Any{
			&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseNetworkHeader, Offset: destinationAddress, Len: 4},
			&expr.Cmp{Register: 1, Data: n.layout.VIP.AsSlice()},
			&expr.Meta{Register: 1, Key: expr.MetaKeyL4PROTO},
			&expr.Cmp{Register: 1, Data: []byte{unix.IPPROTO_TCP}},
			&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: destinationPort, Len: 2},
			&expr.Cmp{Register: 1, Data: binary.BigEndian.AppendUint16(nil, n.layout.ServicePort)},
			&expr.Verdict{Kind: expr.VerdictDrop},
		}})
	})
}

func (n *namespaces) unblockService(name string) error {
	return n.changeFirewall(name, func(conn *nftables.Conn) { conn.DelTable(firewallTable()) })
}

func (n *namespaces) changeFirewall(name string, change func(*nftables.Conn)) error {
	err := n.onHost(name, func() error {
		conn := &nftables.Conn{}
		change(conn)
		return conn.Flush()
	})
	if err != nil {
		return fmt.Errorf("changing the nftables rules of %s: %w", name, err)
	}
	return nil
}
