package standbyprobe

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
	"rhid/internal/sys/nft"
	"rhid/internal/sys/owned"
	"rhid/internal/sys/probemark"
)

// Table is the name of the nftables table, in the family inet.
const Table = owned.StandbyTable

const (
	// logGroup is the nflog group through which the rules report a probe, and routingTable has the route that delivers it.
	logGroup, routingTable = owned.StandbyLogGroup, owned.StandbyRoutingTable
	// deliverMark selects that route. A probe has it only between two of rhid's chains, where no other rule runs.
	deliverMark = owned.StandbyMark

	beforeAllFilters = math.MinInt32 + 1
	// afterAllFilters is still before connection tracking confirms a flow, so a probe leaves no entry.
	afterAllFilters = math.MaxInt32 - 1
)

// stage is a point on a probe's way through the host. It names the chain there, which logs the probe with that prefix.
type stage string

const (
	stageArrived   stage = "arrived"   // before the prerouting filters
	stageRouting   stage = "routing"   // after them, and after DNAT
	stageDelivered stage = "delivered" // before the input filters
	stagePassed    stage = "passed"    // after them
	stageForwarded stage = "forwarded" // on its way to another host, because the routing rule is missing
)

func table() nft.Table { return nft.Table{Name: Table, Family: nftables.TableFamilyINet} }

// installRules replaces the table in one transaction. Its rules name no VIP and keep no state, so a saved copy does no harm.
func installRules(session *nft.Session) (*nft.Installation, error) {
	chains := []struct {
		stage    stage
		hook     *nftables.ChainHook
		priority nftables.ChainPriority
		action   nft.Clause
	}{
		// In a VRF a packet passes prerouting twice, and has the mark the second time.
		{stageArrived, nftables.ChainHookPrerouting, beforeAllFilters, nft.SetMark(deliverMark, 0)},
		{stageRouting, nftables.ChainHookPrerouting, afterAllFilters, nft.SetMark(deliverMark, deliverMark)},
		{stageDelivered, nftables.ChainHookInput, beforeAllFilters, nft.SetMark(deliverMark, 0)},
		{stagePassed, nftables.ChainHookInput, afterAllFilters, nft.Drop()},
		{stageForwarded, nftables.ChainHookForward, beforeAllFilters, nft.Drop()},
	}
	content := nft.Content{Table: table()}
	err := session.Commit(0, func(conn *nftables.Conn) error {
		conn.DelTable(conn.AddTable(table().Object()))
		object := conn.AddTable(table().Object())
		for _, c := range chains {
			chain := conn.AddChain(&nftables.Chain{
				Table: object, Name: string(c.stage), Type: nftables.ChainTypeFilter, Hooknum: c.hook, Priority: &c.priority,
			})
			content.Names = append(content.Names, chain.Name)
			log := &expr.Log{Key: 1<<unix.NFTA_LOG_GROUP | 1<<unix.NFTA_LOG_PREFIX, Group: logGroup, Data: []byte(c.stage)}
			for _, isProbe := range probeMatches() {
				conn.AddRule(&nftables.Rule{Table: object, Chain: chain, Exprs: slices.Concat(isProbe, nft.Clause{log}, c.action)})
				content.Rules++
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("installing the nftables table %s, which needs the modules nft_log and nfnetlink_log: %w", Table, err)
	}
	return nft.ReadBack(content)
}

// probeMatches returns probemark.IsStandbyProbe as nftables matches, for TCP and for UDP.
func probeMatches() []nft.Clause {
	const sequenceAt, flagsAt, windowAt = 4, 13, 14
	word := func(value uint16) []byte { return binary.BigEndian.AppendUint16(nil, value) }
	field := func(offset uint32, value ...byte) nft.Clause {
		return nft.Clause{nft.LoadHeader(1, offset, uint32(len(value))), nft.Equals(value...)}
	}
	sequence := nft.Clause{
		nft.LoadHeader(1, sequenceAt, 4), nft.Mask([]byte{0xff, 0xff, 0, 0}), nft.Equals(append(word(probemark.StandbySequence), 0, 0)...),
	}
	sourcePort := word(probemark.StandbyPort)
	return []nft.Clause{
		slices.Concat(nft.HeaderIs(unix.IPPROTO_TCP, 0, sourcePort...), field(windowAt, word(probemark.Window)...), sequence,
			field(flagsAt, capture.SYN)),
		slices.Concat(nft.HeaderIs(unix.IPPROTO_UDP, 0, sourcePort...), field(capture.UDPHeader, []byte(probemark.StandbyHeader)...)),
	}
}
