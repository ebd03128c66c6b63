package routerconf

import (
	"slices"
	"time"
)

// huaweiShortestDead is the dead interval that VRP applies instead of a shorter one, unless the hello timer is conservative.
const huaweiShortestDead = 10 * time.Second

// vendorSyntax has the OSPF commands of one hardware vendor. They may contain the placeholders IFNAME, AREA, HELLO and
// DEAD (in seconds), INTERVAL (in milliseconds) and MULTIPLIER for BFD, SECRET for the key, and Huawei's CONSERVATIVE.
type vendorSyntax struct {
	enableBFD      []string // for the whole router; nil if BFD is always available
	enterInterface []string
	leaveInterface []string
	v2, v3         vendorCommands
}

// vendorCommands has a vendor's commands for one version of OSPF.
type vendorCommands struct {
	process    []string // start the process; nil if an interface is enough
	throttling []string // shorten the SPF and LSA timers; nil if the commands are unconfirmed
	keyChain   []string // define the key outside the interface, where the vendor requires that
	nssa       []string // make the area an NSSA
	activate   []string // end the interface's passive state, where that is a setting of the process

	// The remaining commands belong to the interface.
	link []string // set the area, the network type and the timers
	bfd  []string
	key  []string // nil if the vendor is not known to have the hosts' kind of authentication

	isKeyLast bool // The key follows the interface's other commands. Otherwise it is set before OSPF starts there.
}

// withKey adds the key's commands to the other commands of the interface.
func (c vendorCommands) withKey(others []string) []string {
	if c.isKeyLast {
		return slices.Concat(others, c.key)
	}
	return slices.Concat(c.key, others)
}

func vendorOSPFSyntax(vendor string) vendorSyntax {
	switch vendor {
	case Cisco:
		return ciscoOSPFSyntax()
	case NXOS:
		return nxosOSPFSyntax()
	case EOS:
		return eosOSPFSyntax()
	case Huawei:
		return huaweiOSPFSyntax()
	case H3C:
		return h3cOSPFSyntax()
	default:
		return vendorSyntax{v2: junosOSPFCommands("ospf", "authentication md5 1 key SECRET"), v3: junosOSPFCommands("ospf3", "")}
	}
}

// These commands of IOS XE, NX-OS and EOS belong to the OSPF process.
const (
	ciscoStyleNSSA   = " area AREA nssa"
	ciscoStyleActive = " no passive-interface IFNAME"
)

// ciscoStyleLink returns the link commands of IOS XE, NX-OS and EOS. The word begins the commands, as "ip ospf" does.
func ciscoStyleLink(word, broadcast, area string) []string {
	return []string{broadcast, " " + word + " hello-interval HELLO", " " + word + " dead-interval DEAD", area}
}

// ciscoStyleMD5 returns the OSPFv2 authentication of IOS XE, NX-OS and EOS. The 0 marks the key as clear text.
func ciscoStyleMD5() []string {
	return []string{" ip ospf message-digest-key 1 md5 0 SECRET", " ip ospf authentication message-digest"}
}

// ciscoStyleBFD returns the BFD commands of IOS XE and NX-OS. Echo mode is off, because a host need not forward echo packets.
func ciscoStyleBFD(word string) []string {
	return []string{" bfd interval INTERVAL min_rx INTERVAL multiplier MULTIPLIER", " no bfd echo", " " + word + " bfd"}
}

func ciscoOSPFSyntax() vendorSyntax {
	throttling := func(process string) []string {
		return []string{process, " timers throttle spf 50 200 1000", " timers lsa arrival 10", " exit"}
	}
	inIPv6Process := func(command string) []string {
		return []string{"router ospfv3 1", " address-family ipv6 unicast", " " + command, " exit-address-family", " exit"}
	}
	return vendorSyntax{
		enterInterface: []string{"interface IFNAME"}, leaveInterface: []string{" exit"},
		v2: vendorCommands{
			process:    []string{"router ospf 1", " exit"},
			throttling: throttling("router ospf 1"),
			nssa:       []string{"router ospf 1", ciscoStyleNSSA, " exit"},
			activate:   []string{"router ospf 1", ciscoStyleActive, " exit"},
			link:       ciscoStyleLink("ip ospf", " ip ospf network broadcast", " ip ospf 1 area AREA"),
			bfd:        ciscoStyleBFD("ip ospf"),
			key:        ciscoStyleMD5(),
		},
		v3: vendorCommands{
			process:    []string{"router ospfv3 1", " address-family ipv6 unicast", " exit-address-family", " exit"},
			throttling: throttling("router ospfv3 1"),
			nssa:       inIPv6Process(ciscoStyleNSSA),
			activate:   inIPv6Process(ciscoStyleActive),
			keyChain: []string{
				"key chain KEYCHAIN", " key 1", "  key-string 0 SECRET", "  cryptographic-algorithm hmac-sha-256", "  exit", " exit",
			},
			link: ciscoStyleLink("ospfv3", " ospfv3 network broadcast", " ospfv3 1 ipv6 area AREA"),
			bfd:  ciscoStyleBFD("ospfv3"),
			key:  []string{" ospfv3 authentication key-chain KEYCHAIN"},
		},
	}
}

func nxosOSPFSyntax() vendorSyntax {
	link := func(word, area string) []string {
		return slices.Concat([]string{" no " + word + " passive-interface"}, ciscoStyleLink(word, " "+word+" network broadcast", area))
	}
	return vendorSyntax{
		enableBFD:      []string{"feature bfd"},
		enterInterface: []string{"interface IFNAME"}, leaveInterface: []string{" exit"},
		v2: vendorCommands{
			process:    []string{"feature ospf", "router ospf 1", " exit"},
			throttling: []string{"router ospf 1", " timers throttle spf 50 200 1000", " timers lsa-arrival 10", " exit"},
			nssa:       []string{"router ospf 1", ciscoStyleNSSA, " exit"},
			link:       link("ip ospf", " ip router ospf 1 area AREA"),
			bfd:        ciscoStyleBFD("ip ospf"),
			key:        ciscoStyleMD5(),
		},
		v3: vendorCommands{
			process: []string{"feature ospfv3", "router ospfv3 1", " exit"},
			nssa:    []string{"router ospfv3 1", ciscoStyleNSSA, " exit"},
			link:    link("ospfv3", " ipv6 router ospfv3 1 area AREA"),
			bfd:     ciscoStyleBFD("ospfv3"),
		},
	}
}

func eosOSPFSyntax() vendorSyntax {
	const bfdTimers = " bfd interval INTERVAL min-rx INTERVAL multiplier MULTIPLIER"
	throttling := func(process string) []string {
		return []string{process, " timers spf delay initial 50 200 1000", " timers lsa rx min interval 10", " exit"}
	}
	return vendorSyntax{
		enterInterface: []string{"interface IFNAME"}, leaveInterface: []string{" exit"},
		v2: vendorCommands{
			process:    []string{"router ospf 1", " exit"},
			throttling: throttling("router ospf 1"),
			nssa:       []string{"router ospf 1", ciscoStyleNSSA, " exit"},
			activate:   []string{"router ospf 1", ciscoStyleActive, " exit"},
			link:       ciscoStyleLink("ip ospf", " no ip ospf network", " ip ospf area AREA"),
			bfd:        []string{bfdTimers, " ip ospf neighbor bfd"},
			key:        ciscoStyleMD5(),
		},
		v3: vendorCommands{
			process:    []string{"ipv6 router ospf 1", " exit"},
			throttling: throttling("ipv6 router ospf 1"),
			nssa:       []string{"ipv6 router ospf 1", ciscoStyleNSSA, " exit"},
			activate:   []string{"ipv6 router ospf 1", ciscoStyleActive, " exit"},
			link:       ciscoStyleLink("ipv6 ospf", " no ipv6 ospf network", " ipv6 ospf 1 area AREA"),
			bfd:        []string{bfdTimers, " ipv6 ospf bfd"},
		},
	}
}

// junosOSPFCommands returns the commands for the protocol ospf or ospf3. The statement for the key may be empty.
func junosOSPFCommands(protocol, key string) vendorCommands {
	path := "protocols " + protocol + " area AREA interface IFNAME "
	set := "set " + path
	commands := vendorCommands{
		throttling: []string{"set protocols " + protocol + " spf-options delay 50"},
		nssa:       []string{"set protocols " + protocol + " area AREA nssa"},
		link: []string{
			"delete " + path + "interface-type", "delete " + path + "passive", set + "hello-interval HELLO", set + "dead-interval DEAD",
		},
		bfd: []string{set + "bfd-liveness-detection minimum-interval INTERVAL", set + "bfd-liveness-detection multiplier MULTIPLIER"},

		isKeyLast: true, // A commit applies all commands at once.
	}
	if key != "" {
		commands.key = []string{set + key}
	}
	return commands
}

// huaweiStyleLink returns the link commands of VRP and Comware. The word is ospf or ospfv3.
func huaweiStyleLink(word, area string) []string {
	prefix := " " + word
	return []string{area, prefix + " network-type broadcast", prefix + " timer hello HELLO CONSERVATIVE", prefix + " timer dead DEAD"}
}

// huaweiStyleNSSA returns the commands of VRP and Comware that make the area an NSSA.
func huaweiStyleNSSA(word string) []string {
	return []string{word + " 1", " area AREA", "  nssa", "  quit", " quit"}
}

// huaweiStyleActive returns the commands of VRP and Comware that let the interface send hellos.
func huaweiStyleActive(word string) []string {
	return []string{word + " 1", " undo silent-interface IFNAME", " quit"}
}

func huaweiOSPFSyntax() vendorSyntax {
	return vendorSyntax{
		enableBFD:      []string{"bfd", " quit"},
		enterInterface: []string{"interface IFNAME"}, leaveInterface: []string{" quit"},
		v2: vendorCommands{
			process:    []string{"ospf 1", " area AREA", "  quit", " quit"},
			throttling: []string{"ospf 1", " spf-schedule-interval intelligent-timer 1000 50 200", " lsa-arrival-interval 0", " quit"},
			nssa:       huaweiStyleNSSA("ospf"),
			activate:   huaweiStyleActive("ospf"),
			link:       huaweiStyleLink("ospf", " ospf enable 1 area AREA"),
			bfd:        []string{" ospf bfd enable", " ospf bfd min-tx-interval INTERVAL min-rx-interval INTERVAL detect-multiplier MULTIPLIER"},
			key:        []string{" ospf authentication-mode md5 1 cipher SECRET"},
		},
		v3: vendorCommands{
			process:  []string{"ospfv3 1", " area AREA", "  quit", " quit"},
			nssa:     huaweiStyleNSSA("ospfv3"),
			activate: huaweiStyleActive("ospfv3"),
			link:     huaweiStyleLink("ospfv3", " ospfv3 1 area AREA"),
			bfd: []string{
				" ospfv3 bfd enable", " ospfv3 bfd min-transmit-interval INTERVAL min-receive-interval INTERVAL detect-multiplier MULTIPLIER",
			},
			key: []string{" ospfv3 authentication-mode hmac-sha256 key-id 1 cipher SECRET"},

			// Huawei's manual enables OSPFv3 on the interface first. If VRP refused an earlier key, the link would stay without one.
			isKeyLast: true,
		},
	}
}

func h3cOSPFSyntax() vendorSyntax {
	commands := func(word, key string) vendorCommands {
		return vendorCommands{
			process:    []string{word + " 1", " area AREA", "  quit", " quit"},
			throttling: []string{word + " 1", " spf-schedule-interval 1 50 200", " lsa-arrival-interval 10", " quit"},
			nssa:       huaweiStyleNSSA(word),
			activate:   huaweiStyleActive(word),
			link:       huaweiStyleLink(word, " "+word+" 1 area AREA"),
			bfd: []string{
				" bfd min-transmit-interval INTERVAL", " bfd min-receive-interval INTERVAL", " bfd detect-multiplier MULTIPLIER",
				" " + word + " bfd enable",
			},
			key: []string{key},
		}
	}
	syntax := vendorSyntax{
		enterInterface: []string{"interface IFNAME"}, leaveInterface: []string{" quit"},
		v2: commands("ospf", " ospf authentication-mode md5 1 plain SECRET"),
		v3: commands("ospfv3", " ospfv3 authentication-mode keychain KEYCHAIN"),
	}
	// Comware uses a key only within its lifetimes, which begin here at the earliest date that it accepts.
	syntax.v3.keyChain = []string{
		"keychain KEYCHAIN mode absolute", " key 1", "  authentication-algorithm hmac-sha-256", "  key-string plain SECRET",
		"  send-lifetime utc 00:00:00 2000/01/01 duration infinite", "  accept-lifetime utc 00:00:00 2000/01/01 duration infinite",
		"  quit", " quit",
	}
	return syntax
}
