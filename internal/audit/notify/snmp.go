package notify

import (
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

// sendTraps sends a trap for each alert.
func (n *Notifier) sendTraps(ctx context.Context, m Message) error {
	s := n.conf.SNMP
	host, text, err := net.SplitHostPort(s.Server)
	if err != nil {
		return err
	}
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return err
	}
	c := &gosnmp.GoSNMP{
		Context: ctx, Target: host, Port: uint16(port), Version: gosnmp.Version2c, Timeout: time.Second, MaxOids: gosnmp.MaxOids,
	}
	if s.User != "" {
		err = n.configureV3(c, s)
	} else {
		c.Community, err = readSecret(s.CommunityFile)
	}
	if err == nil {
		err = c.Connect()
	}
	if err != nil {
		return err
	}
	defer c.Conn.Close()
	for _, a := range m.Alerts {
		trapNumber := 3 // rhidEvent
		if a.isAlarm() {
			trapNumber = map[string]int{stateFiring: 1, stateResolved: 2}[a.State]
		}
		uptime := uint32(time.Since(n.Started).Milliseconds() / 10) //nolint:gosec // TimeTicks wrap
		vars := []gosnmp.SnmpPDU{
			{Name: uptimeOID, Type: gosnmp.TimeTicks, Value: uptime},
			{Name: trapOID, Type: gosnmp.ObjectIdentifier, Value: fmt.Sprintf("%s.0.%d", mib, trapNumber)},
		}
		for i, text := range []string{a.Name, a.Subject, a.Service, a.Host, a.Severity, a.State, a.drillMark() + a.Detail, m.Cluster} {
			oid := fmt.Sprintf("%s.1.%d.0", mib, i+1)
			vars = append(vars, gosnmp.SnmpPDU{Name: oid, Type: gosnmp.OctetString, Value: truncate(printable(text), 255)})
		}
		if _, err := c.SendTrap(gosnmp.SnmpTrap{Variables: vars}); err != nil {
			return fmt.Errorf("sending a trap to %s: %w", s.Server, err)
		}
	}
	return awaitRefusal(c.Conn, icmpWait)
}

// configureV3 sets up USM (RFC 3414). The sender of a trap is the authoritative engine.
func (n *Notifier) configureV3(c *gosnmp.GoSNMP, s *config.SNMP) error {
	engine, err := hex.DecodeString(s.EngineID)
	if err != nil {
		return fmt.Errorf("engine_id: %w", err)
	}
	auth, err := readSecret(s.AuthFile)
	if err != nil {
		return err
	}
	priv, err := readSecret(s.PrivFile)
	if err != nil {
		return err
	}
	if s.EnginePerNode {
		engine = append(engine, n.Self...)
	}
	boots, seconds := n.engineTime()
	c.Version, c.SecurityModel, c.MsgFlags = gosnmp.Version3, gosnmp.UserSecurityModel, gosnmp.AuthPriv
	c.ContextEngineID = string(engine)
	c.SecurityParameters = &gosnmp.UsmSecurityParameters{
		UserName: s.User, AuthoritativeEngineID: string(engine),
		AuthoritativeEngineBoots: boots, AuthoritativeEngineTime: seconds,
		AuthenticationProtocol: gosnmp.SHA256, AuthenticationPassphrase: auth,
		PrivacyProtocol: gosnmp.AES, PrivacyPassphrase: priv,
	}
	return nil
}
