package config

import (
	"time"

	"rhid/internal/config/strict"
)

// OSPF describes the adjacency between the routing daemon on a node's host and the site's routers. rhid does not speak
// OSPF, so it cannot set these values. It prints them in `rhid config router`, and times failovers by them.
type OSPF struct {
	OSPFLink `yaml:",inline"` // A site or a node may differ; see Config.OSPFLinkOf.

	// The routers keep the routes of an unreachable host for this long, unless BFD notices it first.
	// Hellos are sent four times as often.
	// Write `40s` if the routers must keep OSPF's default timers. If you state nothing, rhid prints and assumes 4 s.
	DeadInterval time.Duration `yaml:"dead_interval" min:"2s" max:"1h"`

	// With this, the routing daemon and the routers watch their adjacency with BFD, which notices an unreachable host within a
	// second. By default there is no BFD.
	BFD *OSPFBFD `yaml:"bfd"`

	// The first line of this file is the key with which the routing daemon and the routers authenticate their OSPF packets.
	PasswordFile string `yaml:"password_file" secret:"file"`

	// OSPFv3 uses that key too. Turn this off if the hosts and the routers have
	// [no kind of OSPFv3 authentication in common](../how-to/ospf.md#authentication).
	OSPF6Key bool `yaml:"ospf6_key" default:"true"`

	// The printed configurations use the commands of this version of FRR, which matters before 8.3. Give the version on the hosts
	// and routers, such as `8.4`. The default is 8.3 or later.
	FRRVersion string `yaml:"frr_version"`
}

// OSPFBFD has the timers of the BFD session that watches an OSPF adjacency.
type OSPFBFD struct {
	// Both ends send a BFD packet this often. If they differ, the slower one applies.
	Interval time.Duration `yaml:"interval" default:"300ms" min:"10ms" max:"10s"`

	// The adjacency ends when this many packets in a row are lost.
	Multiplier int `yaml:"multiplier" default:"3" min:"2" max:"255"`
}

// printedDeadInterval is the dead interval that `rhid config router` prints if the operator has stated none.
const printedDeadInterval = 4 * time.Second

// hellosPerDeadInterval is the ratio of the two timers that RFC 2328 suggests in appendix C.3.
const hellosPerDeadInterval = 4

// Dead returns the dead interval in effect.
func (o *OSPF) Dead() time.Duration {
	if o.DeadInterval == 0 {
		return printedDeadInterval
	}
	return o.DeadInterval
}

// Hello returns the hello interval that belongs to the dead interval, in whole seconds.
func (o *OSPF) Hello() time.Duration {
	return max(time.Second, (o.Dead() / hellosPerDeadInterval).Truncate(time.Second))
}

// Detection returns how long BFD takes to notice a silent neighbour.
func (b *OSPFBFD) Detection() time.Duration { return time.Duration(b.Multiplier) * b.Interval }

// Password returns the key that authenticates OSPF packets, or "" if there is none; see readPassword.
func (o *OSPF) Password(readFile func(string) ([]byte, error)) (string, error) {
	if o.PasswordFile == "" {
		return "", nil
	}
	return readPassword(o.PasswordFile, readFile)
}

func (v *validator) ospf() {
	o, at := &v.cfg.Kernel.OSPF, strict.Path{"kernel", "ospf"}
	v.refuse(o.DeadInterval%time.Second != 0, at.With("dead_interval"), "OSPF counts it in whole seconds, so write it as 4s or 40s")
	v.ospfLinks()
	if err := CheckFRRVersion(o.FRRVersion); err != nil && o.FRRVersion != "" {
		v.fail(at.With("frr_version"), "%q %v", o.FRRVersion, err)
	}
	file := at.With("password_file")
	v.refuse(o.PasswordFile == "" && v.doc.Has(file), file, "must not be empty")
	if o.PasswordFile != "" { // The file is not read: the daemon needs no access to a key that only the routing daemon uses.
		v.absolute(file, o.PasswordFile)
	}
}
