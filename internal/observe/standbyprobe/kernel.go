package standbyprobe

import (
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/claim"
	"rhid/internal/sys/ipaddr"
	"rhid/internal/sys/nft"
)

// claimName is the name of the claim on the table and the routing rules, which exist only once on a host.
const claimName = "standby"

// kernel owns the objects that receive the probes.
type kernel struct {
	claim   *claim.Claim
	session nft.Session
	rules   *nft.Installation
	log     *packetLog // nil until the first round
}

// ensure installs the objects, or restores them after a firewall's flush.
func (k *kernel) ensure(targets []Target) (err error) {
	if k.log == nil {
		if k.claim, err = claim.Take(claimName); errors.As(err, new(claim.HeldError)) {
			return fmt.Errorf("%w, and only one can have standby probes", err)
		}
		if k.log, err = openPacketLog(); err != nil {
			k.claim.Release()
			return err
		}
	}
	for _, family := range []int{unix.AF_INET, unix.AF_INET6} {
		if slices.ContainsFunc(targets, func(t Target) bool { return ipaddr.Family(t.VIP.Addr()) == family }) {
			if err := ensureRouting(family); err != nil {
				return err
			}
		}
	}
	return k.ensureRules()
}

func (k *kernel) ensureRules() (err error) {
	if k.rules == nil || !k.rules.IsIntact() {
		k.rules, err = installRules(&k.session)
	}
	return err
}

// remove removes the objects of this run, or of one that crashed. A host that never had any is not asked for its
// tables, because that would load the nftables module.
func (k *kernel) remove() error {
	if k.log == nil && !hasRoutingRule(unix.AF_INET) && !hasRoutingRule(unix.AF_INET6) {
		return nil
	}
	if k.log != nil {
		k.log.close()
		k.claim.Release()
	}
	k.session.Close()
	*k = kernel{}
	_, err := Cleanup()
	return err
}

// Cleanup removes the table, the routing rules and their routes, unless a running daemon uses them.
// It describes each object that it has removed.
func Cleanup() (removed []string, err error) {
	if claim.Held(claimName) != nil {
		return nil, nil
	}
	var session nft.Session
	defer session.Close()
	tables, tablesErr := session.Delete(table())
	ipv4, ipv4Err := removeRouting(unix.AF_INET, "IPv4")
	ipv6, ipv6Err := removeRouting(unix.AF_INET6, "IPv6")
	return slices.Concat(tables, ipv4, ipv6), errors.Join(tablesErr, ipv4Err, ipv6Err)
}
