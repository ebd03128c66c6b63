package nft

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/google/nftables"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/nlattr"
	"rhid/internal/sys/ruleset"
)

// The tables are read back as raw netlink attributes, because the nftables library omits dup when it decodes a rule.

// attributes are the top-level attributes of one nftables message, by type.
type attributes map[uint16]string

// tableAttribute is the type of the table's name in messages about tables, chains, rules, sets and elements.
const tableAttribute = 1

// Table identifies one of rhid's tables.
type Table struct {
	Name   string
	Family nftables.TableFamily
}

// Object returns the table as the nftables library takes it.
func (t Table) Object() *nftables.Table { return &nftables.Table{Name: t.Name, Family: t.Family} }

// String names the table as the nft command does.
func (t Table) String() string {
	switch t.Family {
	case nftables.TableFamilyIPv4:
		return "ip " + t.Name
	case nftables.TableFamilyIPv6:
		return "ip6 " + t.Name
	default:
		return "inet " + t.Name
	}
}

// Existing returns those of the tables that the kernel has.
func Existing(tables ...Table) (existing []Table, err error) {
	for _, table := range tables {
		found, err := table.Names(unix.NFT_MSG_GETTABLE, unix.NFTA_TABLE_NAME)
		if err != nil {
			return nil, err
		}
		if len(found) > 0 {
			existing = append(existing, table)
		}
	}
	return existing, nil
}

// Content is what a transaction has written to one table.
type Content struct {
	Table Table
	Names []string // its chains, and those of its sets that no packet changes
	Rules int
}

// Installation remembers what the kernel made of a transaction.
type Installation struct {
	contents   []Content
	digest     string
	generation string // of the host's rule set when the digest last matched
}

// ReadBack records the tables after a transaction. After an error, the result is never intact.
func ReadBack(contents ...Content) (*Installation, error) {
	i := &Installation{contents: contents}
	var err error
	i.digest, err = i.readDigest()
	return i, err
}

// Generation identifies the host's whole rule set, as of the last time that IsIntact was true.
func (i *Installation) Generation() string { return i.generation }

// IsIntact reports whether the kernel still has the installed rules. It compares digests only if some program has
// committed a transaction since the last comparison.
func (i *Installation) IsIntact() bool {
	generation := ruleset.Generation()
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
func (i *Installation) readDigest() (string, error) {
	hash := sha256.New()
	for _, content := range i.contents {
		t := content.Table
		table, tableErr := t.dumpNamed(unix.NFT_MSG_GETTABLE, unix.NFTA_TABLE_NAME)
		chains, chainsErr := t.dumpNamed(unix.NFT_MSG_GETCHAIN, unix.NFTA_CHAIN_NAME)
		rules, rulesErr := t.dump(unix.NFT_MSG_GETRULE)
		if err := errors.Join(tableErr, chainsErr, rulesErr); err != nil {
			return "", err
		}
		fmt.Fprint(hash, table[t.Name][unix.NFTA_TABLE_FLAGS])
		if len(rules) != content.Rules {
			return "", fmt.Errorf("found %d rules instead of %d", len(rules), content.Rules)
		}
		for _, rule := range rules {
			fmt.Fprint(hash, rule[unix.NFTA_RULE_CHAIN], rule[unix.NFTA_RULE_EXPRESSIONS])
		}
		for _, name := range content.Names {
			if chain, ok := chains[name]; ok {
				fmt.Fprint(hash, chain[unix.NFTA_CHAIN_POLICY])
			} else {
				elements, err := t.dumpElements(name)
				if err != nil {
					return "", err
				}
				hash.Write(elements)
			}
		}
	}
	return string(hash.Sum(nil)), nil
}

// Keys returns the keys of a set's elements.
func (t Table) Keys(set string) (keys []string, err error) {
	elements, err := t.dumpElements(set)
	for _, element := range nlattr.All(elements) {
		if key := nlattr.Find(element, unix.NFTA_SET_ELEM_KEY, unix.NFTA_DATA_VALUE); key != nil {
			keys = append(keys, string(key))
		}
	}
	return keys, err
}

// Expirations returns the time that each element of a set with timeouts has left.
func (t Table) Expirations(set string) (left []time.Duration, err error) {
	elements, err := t.dumpElements(set)
	for _, element := range nlattr.All(elements) {
		if value := nlattr.Find(element, unix.NFTA_SET_ELEM_EXPIRATION); len(value) == 8 {
			left = append(left, time.Duration(binary.BigEndian.Uint64(value))*time.Millisecond)
		}
	}
	return left, err
}

func (t Table) dumpElements(set string) (elements []byte, err error) {
	replies, err := t.dump(unix.NFT_MSG_GETSETELEM, nl.NewRtAttr(unix.NFTA_SET_ELEM_LIST_SET, nl.ZeroTerminated(set)))
	for _, reply := range replies {
		elements = append(elements, reply[unix.NFTA_SET_ELEM_LIST_ELEMENTS]...)
	}
	return elements, err
}

// Names lists one kind of object in the table. message is the request, such as NFT_MSG_GETCHAIN.
func (t Table) Names(message int, nameAttribute uint16) ([]string, error) {
	objects, err := t.dumpNamed(message, nameAttribute)
	return slices.Collect(maps.Keys(objects)), err
}

func (t Table) dumpNamed(message int, nameAttribute uint16) (map[string]attributes, error) {
	replies, err := t.dump(message)
	byName := make(map[string]attributes, len(replies))
	for _, reply := range replies {
		byName[unix.ByteSliceToString([]byte(reply[nameAttribute]))] = reply
	}
	return byName, err
}

// dump lists one kind of object in the table. It retries if another program's transaction interrupts it.
func (t Table) dump(message int, filter ...*nl.RtAttr) (replies []attributes, err error) {
	filter = append(filter, nl.NewRtAttr(tableAttribute, nl.ZeroTerminated(t.Name)))
	for range 5 {
		if replies, err = query(uint8(t.Family), message, unix.NLM_F_DUMP, filter...); !errors.Is(err, nl.ErrDumpInterrupted) {
			break
		}
	}
	return slices.DeleteFunc(replies, func(reply attributes) bool { return reply[tableAttribute] != t.Name+"\x00" }), err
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
		for kind, value := range nlattr.All(body[min(nl.SizeofNfgenmsg, len(body)):]) {
			replies[i][kind] = string(value)
		}
	}
	return replies, nil
}
