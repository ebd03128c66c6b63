package config

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"text/template"
	"time"

	"rhid/internal/config/strict"
)

// Notify is one receiver of notifications: it has one of Webhook, Exec, Syslog and SNMP.
type Notify struct {
	Name     string        `yaml:"name" required:"true" doc:"name in alarms and in the journal"`
	Severity string        `yaml:"severity" default:"warning" enum:"info,warning,critical" doc:"minimum severity of alarms"`
	Services []string      `yaml:"services" doc:"only these services; all by default"`
	Sites    []string      `yaml:"sites" doc:"only nodes of these sites, and cluster-wide alarms"`
	Events   []string      `yaml:"events" enum:"service,route,neighbour,link,node,intent,daemon,drill" doc:"event kinds that each node sends"`
	Every    time.Duration `yaml:"every" default:"5s" min:"1s" max:"1h" doc:"minimum time between two messages"`
	Timeout  time.Duration `yaml:"timeout" default:"10s" min:"1s" max:"1m" doc:"time limit of one delivery or command"`

	Webhook *Webhook `yaml:"webhook" doc:"an HTTP POST"`
	Exec    *Hook    `yaml:"exec" doc:"a command, run as exec checks are"`
	Syslog  *Syslog  `yaml:"syslog" doc:"a line of syslog (RFC 5424)"`
	SNMP    *SNMP    `yaml:"snmp" doc:"an SNMP trap, see RHID-MIB"`
}

// Webhook is an HTTP POST.
type Webhook struct {
	URL        string `yaml:"url" required:"true" secret:"true" doc:"http or https; a status of 2xx is success"`
	Format     string `yaml:"format" default:"json" enum:"json,alertmanager,slack,dingtalk,wecom,feishu" doc:"format of the body"`
	Template   string `yaml:"template_file" doc:"file with a custom body, as a Go text/template; see docs/how-to/notifications.md"`
	TokenFile  string `yaml:"token_file" doc:"file whose first line is sent as a bearer token"`
	SecretFile string `yaml:"secret_file" doc:"file whose first line is the signing secret of a dingtalk or feishu bot"`
}

// Hook is a command.
type Hook struct {
	Command    []string `yaml:"command" required:"true" secret:"true" doc:"the command and its arguments; what happened is in RHID_ variables"`
	Keepalived bool     `yaml:"keepalived" doc:"call it as keepalived calls a notify script, each host for its services"`
}

// Syslog is a syslog server (RFC 5424).
type Syslog struct {
	Server   string `yaml:"server" required:"true" doc:"udp://host:514, tcp://host:601 or tls://host:6514"`
	Facility int    `yaml:"facility" default:"3" min:"0" max:"23" doc:"number of the facility; 3 is daemon, 16 to 23 are local0 to local7"`
	CAFile   string `yaml:"ca_file" doc:"PEM file with the CAs that verify the server; the system's by default"`
	CertFile string `yaml:"cert_file" doc:"PEM file with the client certificate"`
	KeyFile  string `yaml:"key_file" doc:"PEM file with the key of the client certificate"`
}

// TLSConfig loads the CAs and the client certificate.
func (s *Syslog) TLSConfig(readFile func(string) ([]byte, error)) (*tls.Config, error) {
	roots, err := readCAs(s.CAFile, readFile)
	if err != nil {
		return nil, err
	}
	conf := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
	if s.CertFile != "" && s.KeyFile != "" {
		cert, err := (&EndpointTLS{CertFile: s.CertFile, KeyFile: s.KeyFile}).Certificate(readFile)
		if err != nil {
			return nil, err
		}
		conf.Certificates = []tls.Certificate{*cert}
	}
	return conf, nil
}

// SNMP is a receiver of traps.
type SNMP struct {
	Server        string `yaml:"server" required:"true" doc:"address and port, as 10.0.0.9:162"`
	CommunityFile string `yaml:"community_file" doc:"file whose first line is the community, for v2c"`
	User          string `yaml:"user" doc:"user of v3 (SHA-256 and AES)"`
	AuthFile      string `yaml:"auth_file" doc:"file whose first line is the user's authentication password, 8 characters or more"`
	PrivFile      string `yaml:"priv_file" doc:"file whose first line is the user's privacy (encryption) password"`
	EngineID      string `yaml:"engine_id" default:"80001f8804726869643030" doc:"sender's engine ID in hexadecimal, as set on the receiver"`
	EnginePerNode bool   `yaml:"engine_per_node" since:"0.3" doc:"append the node's name to engine_id, so v3 traps do not depend on clocks"`
	Inform        bool   `yaml:"inform" since:"0.4" doc:"send INFORMs, which are repeated until the receiver acknowledges them"`
}

const (
	formatSlack   = `{"text": {{json .Text}}}`
	formatBotText = `{"msgtype": "text", "text": {"content": {{json .Text}}}}`
	formatFeishu  = `{"msg_type": "text", "content": {"text": {{json .Text}}}}`
)

const formatAlertmanager = `[{{range $i, $a := .Alerts}}{{if $i}},{{end}}
{"labels": {"alertname": {{json .Name}}, "subject": {{json .Subject}}, "service": {{json .Service}},
  "host": {{json .Host}}, "severity": {{json .Severity}}, "cluster": {{json $.Cluster}}{{if .Drill}}, "drill": "true"{{end}}},
 "annotations": {"summary": {{json .Text}}
  {{- range $name, $text := .FieldTexts}}{{if $text}}, {{json $name}}: {{json $text}}{{end}}{{end}}},
 "startsAt": {{json .Began}}, "endsAt": {{json .Ends}}}{{end}}]`

// Body returns the template of the webhook's body.
func (w *Webhook) Body(readFile func(string) ([]byte, error)) (*template.Template, error) {
	text := map[string]string{
		"json": "{{json .}}", "slack": formatSlack, "alertmanager": formatAlertmanager,
		"dingtalk": formatBotText, "wecom": formatBotText, "feishu": formatFeishu,
	}[w.Format]
	if w.Template != "" {
		b, err := readNamed(w.Template, readFile)
		if err != nil {
			return nil, err
		}
		text = string(b)
	}
	inJSON := func(v any) (string, error) { b, err := json.Marshal(v); return string(b), err }
	t, err := template.New(filepath.Base(w.Template)).Funcs(template.FuncMap{"json": inJSON}).Parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", w.Template, err)
	}
	return t, nil
}

func (v *validator) notify(p strict.Path, all []Notify) {
	seen := map[string]strict.Path{}
	for i := range all {
		n := &all[i]
		at := p.With(i)
		v.name(at.With("name"), n.Name)
		unique(v, seen, at.With("name"), n.Name, "there are two receivers %q", n.Name)
		for k, s := range n.Services {
			v.known(at.With("services", k), "service", s, v.serviceNames)
		}
		for k, s := range n.Sites {
			v.known(at.With("sites", k), "site", s, v.siteNames)
		}
		if w := n.Webhook; w != nil {
			v.webhook(at.With("webhook"), w)
		}
		if s := n.Syslog; s != nil {
			v.syslog(at.With("syslog"), s)
		}
		if s := n.SNMP; s != nil {
			v.snmp(at.With("snmp"), s)
		}
		v.refuse(countTrue(n.Webhook != nil, n.Exec != nil, n.Syslog != nil, n.SNMP != nil) != 1,
			at, "needs one of webhook, exec, syslog and snmp")
	}
}

func (v *validator) webhook(p strict.Path, w *Webhook) {
	u, err := url.Parse(w.URL)
	masked := w.URL == hidden // the output of Show must load
	isHTTP := err == nil && u.Host != "" && strings.HasPrefix(u.Scheme, "http")
	v.refuse(!masked && !isHTTP, p.With("url"), "must begin with http:// or https:// and a host")
	readUsable(v, p.With("template_file"), w.Body)
	if at := p.With("secret_file"); w.SecretFile != "" && v.absolute(at, w.SecretFile) {
		v.refuse(w.Format != "dingtalk" && w.Format != "feishu", at, "format %s has no signature; use dingtalk or feishu, or remove it", w.Format)
		readUsable(v, at, func(readFile func(string) ([]byte, error)) (string, error) {
			return firstLine("secret", w.SecretFile, readFile)
		})
	}
}

func (v *validator) syslog(p strict.Path, s *Syslog) {
	u, err := url.Parse(s.Server)
	v.refuse(err != nil || u.Port() == "" || !slices.Contains([]string{"udp", "tcp", "tls"}, u.Scheme),
		p.With("server"), "%q must be like udp://host:514, tcp://host:601 or tls://host:6514", s.Server)
	for _, file := range []struct{ key, path string }{{"ca_file", s.CAFile}, {"cert_file", s.CertFile}, {"key_file", s.KeyFile}} {
		if file.path != "" && v.absolute(p.With(file.key), file.path) {
			v.refuse(err == nil && u.Scheme != "tls", p.With(file.key), "needs a tls:// server")
		}
	}
	v.refuse((s.CertFile == "") != (s.KeyFile == ""), p, "a client certificate needs both cert_file and key_file")
	readUsable(v, p, s.TLSConfig)
}

func (v *validator) snmp(p strict.Path, s *SNMP) {
	_, _, err := net.SplitHostPort(s.Server)
	v.refuse(err != nil, p.With("server"), "%q is not an address and port, as 10.0.0.9:162", s.Server)
	v.refuse((s.CommunityFile == "") == (s.User == ""), p, "needs community_file, for v2c, or user, for v3")
	v.refuse(s.User != "" && (s.AuthFile == "" || s.PrivFile == ""), p.With("user"), "needs auth_file and priv_file")
	if !s.EnginePerNode {
		return
	}
	const maxEngineID = 32 // bytes, RFC 3411
	at := p.With("engine_per_node")
	v.refuse(s.User == "", at, "needs user: v2c has no engine ID")
	for _, node := range v.cfg.Nodes {
		v.refuse(len(s.EngineID)/2+len(node.Name) > maxEngineID, at,
			"engine_id and the node name %q exceed %d bytes; shorten one of them", node.Name, maxEngineID)
	}
}
