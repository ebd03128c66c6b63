package notify

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/gosnmp/gosnmp"

	"rhid/internal/config"
)

// RHID-MIB is in Net-SNMP's experimental subtree.
const (
	mib       = ".1.3.6.1.4.1.8072.9999.9999.151"
	trapOID   = ".1.3.6.1.6.3.1.1.4.1.0" // snmpTrapOID.0
	uptimeOID = ".1.3.6.1.2.1.1.3.0"     // sysUpTime.0
)

// maxTrapAdvice is the size of rhidAdvice in the MIB. With it, a trap still fits into one Ethernet frame.
const maxTrapAdvice = 600

// informAttempts is how often an INFORM is sent. The attempts share the receiver's timeout.
const informAttempts = 3

// sendSNMP sends a trap or an INFORM for each alert, and returns how many were delivered.
func (n *Notifier) sendSNMP(ctx context.Context, m Message) (int, error) {
	c, err := n.dialSNMP(ctx)
	if err != nil {
		return 0, err
	}
	conn := c.Conn
	defer conn.Close()
	if !n.conf.SNMP.Inform {
		return paceDatagrams(ctx, conn, m.Alerts, func(a *Alert) error {
			if _, err := c.SendTrap(gosnmp.SnmpTrap{Variables: n.snmpVariables(a)}); err != nil {
				return fmt.Errorf("sending a trap to %s: %w", n.conf.SNMP.Server, err)
			}
			return nil
		})
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })() // gosnmp does not interrupt a read
	c.Timeout = n.conf.Timeout / informAttempts
	c.Retries = informAttempts - 1
	for i := range m.Alerts {
		if err := sendInform(c, n.snmpVariables(&m.Alerts[i])); err != nil {
			return i, fmt.Errorf("%s did not acknowledge an INFORM; check server and the credentials: %w", n.conf.SNMP.Server, err)
		}
	}
	return len(m.Alerts), nil
}

func sendInform(c *gosnmp.GoSNMP, variables []gosnmp.SnmpPDU) error {
	reply, err := c.SendTrap(gosnmp.SnmpTrap{Variables: variables, IsInform: true})
	switch {
	case err != nil:
		return err
	case reply.PDUType != gosnmp.GetResponse:
		return fmt.Errorf("the reply is a %s", reply.PDUType)
	case reply.Error != gosnmp.NoError:
		return rejectedError{fmt.Errorf("the reply has the error %s", reply.Error)}
	}
	return nil
}

func (n *Notifier) dialSNMP(ctx context.Context) (*gosnmp.GoSNMP, error) {
	s := n.conf.SNMP
	host, text, err := net.SplitHostPort(s.Server)
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return nil, err
	}
	c := &gosnmp.GoSNMP{
		Context: ctx, Target: host, Port: uint16(port), Version: gosnmp.Version2c, Timeout: time.Second, MaxOids: gosnmp.MaxOids,
	}
	if s.User != "" {
		err = n.configureV3(c, s)
	} else {
		c.Community, err = readSecret(s.CommunityFile)
	}
	if err != nil {
		return nil, err
	}
	return c, c.Connect()
}

func (n *Notifier) snmpVariables(a *Alert) []gosnmp.SnmpPDU {
	trapNumber := 3 // rhidEvent
	if a.isAlarm() {
		trapNumber = map[string]int{stateFiring: 1, stateResolved: 2}[a.State]
	}
	uptime := uint32(time.Since(n.Started).Milliseconds() / 10) //nolint:gosec // TimeTicks wrap
	vars := []gosnmp.SnmpPDU{
		{Name: uptimeOID, Type: gosnmp.TimeTicks, Value: uptime},
		{Name: trapOID, Type: gosnmp.ObjectIdentifier, Value: fmt.Sprintf("%s.0.%d", mib, trapNumber)},
	}
	for i, text := range []string{a.Name, a.Subject, a.Service, a.Host, a.Severity, a.State, a.drillMark() + a.Detail, n.Cluster} {
		oid := fmt.Sprintf("%s.1.%d.0", mib, i+1)
		vars = append(vars, gosnmp.SnmpPDU{Name: oid, Type: gosnmp.OctetString, Value: truncate(printable(text), 255)})
	}
	fields := gosnmp.SnmpPDU{Name: mib + ".1.11.0", Type: gosnmp.OctetString, Value: a.fieldsText()}
	if !a.isAlarm() {
		return append(vars, fields)
	}
	advice := ""
	if a.State == stateFiring {
		advice = truncate(a.Advice, maxTrapAdvice)
	}
	return append(vars, // after the objects that the notifications list, as RFC 3416, 4.2.6 allows
		gosnmp.SnmpPDU{Name: mib + ".1.9.0", Type: gosnmp.OctetString, Value: string(a.currentState())},
		gosnmp.SnmpPDU{Name: mib + ".1.10.0", Type: gosnmp.OctetString, Value: advice},
		fields,
	)
}

// configureV3 sets up USM (RFC 3414). The authoritative engine is the sender of a trap, but the
// receiver of an INFORM, which gosnmp discovers.
func (n *Notifier) configureV3(c *gosnmp.GoSNMP, s *config.SNMP) error {
	engine, err := hex.DecodeString(s.EngineID)
	if err != nil {
		return fmt.Errorf("engine_id: %w", err)
	}
	auth, authErr := readSecret(s.AuthFile)
	priv, privErr := readSecret(s.PrivFile)
	if err := cmp.Or(authErr, privErr); err != nil {
		return err
	}
	if s.EnginePerNode {
		engine = append(engine, n.Self...)
	}
	usm := &gosnmp.UsmSecurityParameters{
		UserName: s.User, AuthenticationProtocol: gosnmp.SHA256, AuthenticationPassphrase: auth,
		PrivacyProtocol: gosnmp.AES, PrivacyPassphrase: priv,
	}
	if !s.Inform {
		usm.AuthoritativeEngineID = string(engine)
		usm.AuthoritativeEngineBoots, usm.AuthoritativeEngineTime = n.engineTime()
	}
	c.Version = gosnmp.Version3
	c.SecurityModel = gosnmp.UserSecurityModel
	c.MsgFlags = gosnmp.AuthPriv
	c.ContextEngineID = string(engine)
	c.SecurityParameters = usm
	return nil
}
