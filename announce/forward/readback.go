package forward

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/sockets"
)

// The tables are read back as raw netlink attributes, because the nftables library omits dup when it decodes a rule.

// attributes are the top-level attributes of one nftables message, by type.
type attributes map[uint16]string

// tableAttribute is the type of the table's name in messages about tables, chains, rules, sets and elements.
const tableAttribute = 1

// isIntact reports whether the kernel still has the installed rules. It compares digests only if some program has
// committed a transaction since the last comparison.
func (i *installation) isIntact() bool {
	var generation string
	if replies, err := query(0, unix.NFT_MSG_GETGEN, 0); err == nil && len(replies) == 1 {
		generation = replies[0][unix.NFTA_GEN_ID]
	}
	if generation != "" && generation == i.generation {
		return true
	}
	if digest, err := i.readDigest(); err != nil || digest != i.digest {
		return false
	}
	i.generation = generation
	return true
}

// readDigest hashes the table flags, chain policies, rules and verdict maps that are in the kernel.
func (i *installation) readDigest() (string, error) {
	hash := sha256.New()
	count := 0
	for _, f := range families() {
		table, tableErr := dumpNamed(f, unix.NFT_MSG_GETTABLE, unix.NFTA_TABLE_NAME)
		chains, chainsErr := dumpNamed(f, unix.NFT_MSG_GETCHAIN, unix.NFTA_CHAIN_NAME)
		rules, rulesErr := dump(f, unix.NFT_MSG_GETRULE)
		if err := errors.Join(tableErr, chainsErr, rulesErr); err != nil {
			return "", err
		}
		fmt.Fprint(hash, table[Table][unix.NFTA_TABLE_FLAGS])
		count += len(rules)
		for _, rule := range rules {
			fmt.Fprint(hash, rule[unix.NFTA_RULE_CHAIN], rule[unix.NFTA_RULE_EXPRESSIONS])
		}
		for _, name := range slices.Sorted(maps.Keys(i.names[f.id])) {
			if chain, ok := chains[name]; ok {
				fmt.Fprint(hash, chain[unix.NFTA_CHAIN_POLICY])
			} else if !isFilledByPackets(name) {
				elements, err := dumpElements(f, name)
				if err != nil {
					return "", err
				}
				hash.Write(elements)
			}
		}
	}
	if count != i.rules {
		return "", fmt.Errorf("found %d rules instead of %d", count, i.rules)
	}
	return string(hash.Sum(nil)), nil
}

// dumpKeys returns the keys of a set's elements.
func dumpKeys(f family, set string) (keys []string, err error) {
	elements, err := dumpElements(f, set)
	for _, element := range sockets.Attributes(elements) {
		if key := sockets.Attribute(element, unix.NFTA_SET_ELEM_KEY, unix.NFTA_DATA_VALUE); key != nil {
			keys = append(keys, string(key))
		}
	}
	return keys, err
}

func dumpElements(f family, set string) (elements []byte, err error) {
	replies, err := dump(f, unix.NFT_MSG_GETSETELEM, nl.NewRtAttr(unix.NFTA_SET_ELEM_LIST_SET, nl.ZeroTerminated(set)))
	for _, reply := range replies {
		elements = append(elements, reply[unix.NFTA_SET_ELEM_LIST_ELEMENTS]...)
	}
	return elements, err
}

func dumpNamed(f family, message int, nameAttribute uint16) (map[string]attributes, error) {
	replies, err := dump(f, message)
	byName := make(map[string]attributes, len(replies))
	for _, reply := range replies {
		byName[unix.ByteSliceToString([]byte(reply[nameAttribute]))] = reply
	}
	return byName, err
}

// dump lists one kind of object in rhid's table. It retries if another program's transaction interrupts it.
func dump(f family, message int, filter ...*nl.RtAttr) (replies []attributes, err error) {
	filter = append(filter, nl.NewRtAttr(tableAttribute, nl.ZeroTerminated(Table)))
	for range 5 {
		if replies, err = query(uint8(f.id), message, unix.NLM_F_DUMP, filter...); !errors.Is(err, nl.ErrDumpInterrupted) {
			break
		}
	}
	return slices.DeleteFunc(replies, func(reply attributes) bool { return reply[tableAttribute] != Table+"\x00" }), err
}

func query(family uint8, message, flags int, filter ...*nl.RtAttr) ([]attributes, error) {
	request := nl.NewNetlinkRequest(unix.NFNL_SUBSYS_NFTABLES<<8|message, flags)
	request.AddData(&nl.Nfgenmsg{NfgenFamily: family})
	for _, attribute := range filter {
		request.AddData(attribute)
	}
	messages, err := request.Execute(unix.NETLINK_NETFILTER, 0)
	if err != nil {
		return nil, err
	}
	replies := make([]attributes, len(messages))
	for i, body := range messages {
		replies[i] = attributes{}
		for kind, value := range sockets.Attributes(body[min(nl.SizeofNfgenmsg, len(body)):]) {
			replies[i][kind] = string(value)
		}
	}
	return replies, nil
}
