package probe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/gosnmp/gosnmp"

	"rhid/checks"
	"rhid/internal/sys/rawsock"
)

// snmpCredentials are those of SNMPv2c or SNMPv3.
type snmpCredentials struct {
	// The check reads its target by SNMPv2c, with the first line of this file as the community. Without any SNMP key, it reads this
	// host's own counters, and must have no `address`.
	CommunityFile string `yaml:"community_file" secret:"file"`

	// The check reads its target by SNMPv3 as this user, with AES-128. That also needs `auth_file` and `priv_file`.
	User string `yaml:"user"`

	// The first line of this file is the user's authentication password.
	AuthFile string `yaml:"auth_file" secret:"file"`

	// The first line of this file is the user's privacy (encryption) password.
	PrivFile string `yaml:"priv_file" secret:"file"`

	// The user is authenticated with SHA-1 instead of SHA-256, which older routers lack.
	SHA1 bool `yaml:"sha1"`
}

func (c snmpCredentials) snmpProblems() (ps checks.Problems) {
	hasV3Key := c != snmpCredentials{CommunityFile: c.CommunityFile}
	switch {
	case hasV3Key && c.CommunityFile != "":
		ps.Add("community_file", "is for SNMPv2c; remove it, or remove user, auth_file, priv_file and sha1")
	case hasV3Key && (c.User == "" || c.AuthFile == "" || c.PrivFile == ""):
		ps.Add("user", "SNMPv3 needs all of user, auth_file and priv_file")
	}
	return ps
}

// These objects are from SNMPv2-MIB and IF-MIB (RFC 2863). All but the first are columns, indexed by the interface.
const (
	sysUpTime                  = ".1.3.6.1.2.1.1.3.0"
	ifDescr                    = ".1.3.6.1.2.1.2.2.1.2"
	ifInOctets                 = ".1.3.6.1.2.1.2.2.1.10"
	ifOutOctets                = ".1.3.6.1.2.1.2.2.1.16"
	ifName                     = ".1.3.6.1.2.1.31.1.1.1.1"
	ifHCInOctets               = ".1.3.6.1.2.1.31.1.1.1.6"
	ifHCOutOctets              = ".1.3.6.1.2.1.31.1.1.1.10"
	ifCounterDiscontinuityTime = ".1.3.6.1.2.1.31.1.1.1.19"
)

// snmpAgent reads the counters of one interface.
type snmpAgent struct {
	dialer
	snmpCredentials

	community, auth, priv string
	device                string
	nameColumn, index     string // where the device was found; the index has its leading dot, and is empty until then

	searchedTo string // the last name's OID that an unfinished search has read
	batchSize  uint32 // how many names one request asks for
	wasMissing bool   // the last complete search has not found the device
}

// maxBatchSize is small, so that even a slow agent answers some requests within one probe.
const maxBatchSize = 20

var (
	errStillSearching  = errors.New("the search for the interface continues")
	errNoSuchInterface = errors.New("the agent has no interface with that ifName or ifDescr")
)

func newSNMPAgent(t checks.Target, credentials snmpCredentials, device string) (*snmpAgent, error) {
	a := &snmpAgent{dialer: dialer{t}, snmpCredentials: credentials, device: device, batchSize: maxBatchSize}
	var err error
	if a.community, err = ReadSecret("", a.CommunityFile); err != nil {
		return nil, fmt.Errorf("community_file: %w", err)
	}
	if a.auth, err = ReadSecret("", a.AuthFile); err != nil {
		return nil, fmt.Errorf("auth_file: %w", err)
	}
	if a.priv, err = ReadSecret("", a.PrivFile); err != nil {
		return nil, fmt.Errorf("priv_file: %w", err)
	}
	return a, nil
}

// openClient starts a new session, so that nothing carries over a restart of the agent.
func (a *snmpAgent) openClient(ctx context.Context) (*gosnmp.GoSNMP, error) {
	to, failure := a.Resolve(ctx)
	if failure != nil {
		return nil, errors.New(failure.Detail)
	}
	client := &gosnmp.GoSNMP{
		Context: ctx, Target: to.Addr().String(), Port: to.Port(), Version: gosnmp.Version2c, Community: a.community,
		Timeout: cmp.Or(a.Limit, time.Second) / 2, Retries: 1,
		Control: func(_, _ string, conn syscall.RawConn) error {
			return rawsock.Control(conn, func(fd int) error { return a.bindSource(fd, true) })
		},
	}
	if a.User != "" {
		user := &gosnmp.UsmSecurityParameters{
			UserName: a.User, AuthenticationProtocol: gosnmp.SHA256, AuthenticationPassphrase: a.auth,
			PrivacyProtocol: gosnmp.AES, PrivacyPassphrase: a.priv,
		}
		if a.SHA1 {
			user.AuthenticationProtocol = gosnmp.SHA
		}
		client.Version = gosnmp.Version3
		client.SecurityModel = gosnmp.UserSecurityModel
		client.MsgFlags = gosnmp.AuthPriv
		client.SecurityParameters = user
	}
	return client, client.Connect()
}

func (a *snmpAgent) readCounters(ctx context.Context) (octetCounters, error) {
	client, err := a.openClient(ctx)
	if err != nil {
		return octetCounters{}, err
	}
	defer client.Close()
	searches := a.index == ""
	if searches {
		if err := a.findInterface(client); err != nil {
			return octetCounters{}, err
		}
	}
	objects := []string{sysUpTime}
	for _, column := range []string{a.nameColumn, ifHCInOctets, ifHCOutOctets, ifInOctets, ifOutOctets, ifCounterDiscontinuityTime} {
		objects = append(objects, column+a.index)
	}
	reply, err := client.Get(objects)
	if searches && isSNMPTimeout(err) { // The search has used up the time.
		return octetCounters{}, errStillSearching
	}
	if err != nil {
		return octetCounters{}, explainSNMPError(err)
	}
	values := map[string]gosnmp.SnmpPDU{}
	for _, value := range reply.Variables {
		values[strings.TrimSuffix(value.Name, a.index)] = value
	}
	if !a.isDevice(values[a.nameColumn]) {
		a.index = ""
		return octetCounters{}, errors.New("the agent has renumbered its interfaces")
	}
	number := func(object string) uint64 { return gosnmp.ToBigInt(values[object].Value).Uint64() }
	counters := octetCounters{uptime: number(sysUpTime), epoch: fmt.Sprint(a.index, " ", number(ifCounterDiscontinuityTime))}
	switch {
	case values[ifHCInOctets].Type == gosnmp.Counter64 && values[ifHCOutOctets].Type == gosnmp.Counter64:
		counters.in, counters.out = number(ifHCInOctets), number(ifHCOutOctets)
	case values[ifInOctets].Type == gosnmp.Counter32 && values[ifOutOctets].Type == gosnmp.Counter32:
		counters.in, counters.out = number(ifInOctets), number(ifOutOctets)
		counters.is32Bit = true
	default:
		return counters, errors.New("the agent shows no octet counters; add IF-MIB to its view")
	}
	return counters, nil
}

func (a *snmpAgent) isDevice(name gosnmp.SnmpPDU) bool {
	text, isText := name.Value.([]byte)
	return isText && string(text) == a.device
}

// findInterface looks for the device among the short names, such as Gi0/1, and then among the long ones. A large router
// needs longer than one probe to list them, so the next probe continues where this one has run out of time.
func (a *snmpAgent) findInterface(client *gosnmp.GoSNMP) error {
	if a.searchedTo == "" {
		a.nameColumn = ifName
		a.searchedTo = ifName
	}
	for hasAnswered := false; a.searchedTo != ""; hasAnswered = true {
		reply, err := client.GetBulk([]string{a.searchedTo}, 0, a.batchSize)
		switch {
		case isSNMPTimeout(err) && hasAnswered && a.wasMissing:
			return errNoSuchInterface
		case isSNMPTimeout(err) && hasAnswered:
			return errStillSearching
		case isSNMPTimeout(err):
			a.batchSize = max(a.batchSize/2, 1)
			return explainSNMPError(err)
		case err != nil:
			return explainSNMPError(err)
		case reply.Error != gosnmp.NoError:
			a.batchSize = max(a.batchSize/2, 1)
			return fmt.Errorf("the agent refuses to list its interfaces (%s); add IF-MIB to its view", reply.Error)
		}
		a.searchNames(reply.Variables)
	}
	a.wasMissing = a.index == ""
	if a.wasMissing {
		return errNoSuchInterface
	}
	return nil
}

// searchNames advances the search over one reply. It clears searchedTo when it finds the device, or no name is left.
func (a *snmpAgent) searchNames(names []gosnmp.SnmpPDU) {
	columnEnds := len(names) == 0
	for _, name := range names {
		isInColumn := name.Type != gosnmp.EndOfMibView && strings.HasPrefix(name.Name, a.nameColumn+".")
		if columnEnds = !isInColumn || name.Name == a.searchedTo; columnEnds {
			break
		}
		if a.isDevice(name) {
			a.index = strings.TrimPrefix(name.Name, a.nameColumn)
			a.searchedTo = ""
			return
		}
		a.searchedTo = name.Name
	}
	if columnEnds && a.nameColumn == ifName {
		a.nameColumn = ifDescr
		a.searchedTo = ifDescr
	} else if columnEnds {
		a.searchedTo = ""
	}
}

func isSNMPTimeout(err error) bool {
	return errors.Is(err, gosnmp.ErrMaxRetriesExceeded) || errors.Is(err, context.DeadlineExceeded)
}

func explainSNMPError(err error) error {
	if isSNMPTimeout(err) {
		return errors.New("the SNMP agent does not answer in time; check that it admits this host's requests, " +
			"and raise the check's interval and timeout if it is slow")
	}
	if _, isNetwork := errors.AsType[*net.OpError](err); isNetwork {
		return fmt.Errorf("SNMP: %w; check the address, and that the agent runs", err)
	}
	return fmt.Errorf("SNMP: %w; check the credentials and the agent's access list", err)
}
