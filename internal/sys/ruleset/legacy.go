package ruleset

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/kerneltable"
	"rhid/internal/sys/rawsock"
)

// These describe struct ipt_getinfo and struct ipt_get_entries; see linux/netfilter_ipv4/ip_tables.h.
const (
	getInfo, getEntries = 64, 65 // IPT_SO_GET_INFO and IPT_SO_GET_ENTRIES

	tableNameSize = 32
	validHooksAt  = 32
	hookEntriesAt = 36 // the offset of each built-in chain among the rules
	infoSize      = 84 // The last field is the size of the rules.
	entriesAt     = 40 // The rules follow the name and that size.
)

// LegacyTable is a table of iptables-legacy or ip6tables-legacy.
type LegacyTable struct {
	nftables.Table

	// Presumed means that only the table's module is known to be loaded. Reading the table would create it if it is not in use.
	Presumed bool
}

// LegacyTables returns the tables in use. Only root may list them, so for other users it goes by the loaded modules.
func LegacyTables() (tables []LegacyTable) {
	for _, family := range []nftables.TableFamily{nftables.TableFamilyIPv4, nftables.TableFamilyIPv6} {
		prefix := layoutOf(family).prefix
		list, err := os.ReadFile(kerneltable.ProcNet + prefix + "_tables_names")
		names := strings.Fields(string(list))
		presumed := errors.Is(err, fs.ErrPermission)
		if presumed {
			isMissing := func(name string) bool { return !isLoaded(prefix + "table_" + name) }
			names = slices.DeleteFunc([]string{"raw", "mangle", "nat", "filter", "security"}, isMissing)
		}
		for _, name := range names {
			tables = append(tables, LegacyTable{Name: name, Family: family, Presumed: presumed})
		}
	}
	return tables
}

// CanRedirect reports whether the table can have rules that send packets elsewhere, without reading it.
func (t LegacyTable) CanRedirect() bool {
	return t.Name == "nat" || (t.Name == "mangle" && isLoaded("xt_TPROXY"))
}

func isLoaded(module string) bool {
	_, err := os.Stat("/sys/module/" + module)
	return err == nil
}

// Read visits the table's chains. The policy of a chain appears as its last rule. It needs CAP_NET_ADMIN and CAP_NET_RAW.
func (t LegacyTable) Read(visit Visit) error {
	info, entries, err := t.query()
	if err != nil {
		return fmt.Errorf("reading the %stables table %s: %w", layoutOf(t.Family).prefix, t.Name, err)
	}
	builtIn := map[int]*nftables.Chain{}
	for hook, name := range []string{"PREROUTING", "INPUT", "FORWARD", "OUTPUT", "POSTROUTING"} {
		if binary.NativeEndian.Uint32(info[validHooksAt:])&(1<<hook) != 0 {
			offset := int(binary.NativeEndian.Uint32(info[hookEntriesAt+4*hook:]))
			builtIn[offset] = &nftables.Chain{Name: name, Table: &t.Table, Hooknum: new(nftables.ChainHook(hook))}
		}
	}
	parseLegacyTable(&t.Table, entries, builtIn, visit)
	return nil
}

// query returns the table's description and its rules, in the kernel's form.
func (t LegacyTable) query() (info, entries []byte, err error) {
	domain, level := unix.AF_INET, unix.SOL_IP
	if t.Family == nftables.TableFamilyIPv6 {
		domain, level = unix.AF_INET6, unix.SOL_IPV6
	}
	fd, err := unix.Socket(domain, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_RAW)
	if err != nil {
		return nil, nil, err
	}
	defer unix.Close(fd)
	info = make([]byte, infoSize)
	copy(info, t.Name)
	if err := rawsock.QueryOption(fd, level, getInfo, info); err != nil {
		return nil, nil, err
	}
	size := info[infoSize-4:]
	reply := make([]byte, entriesAt+binary.NativeEndian.Uint32(size))
	copy(reply, t.Name)
	copy(reply[tableNameSize:], size)
	return info, reply[entriesAt:], rawsock.QueryOption(fd, level, getEntries, reply)
}
