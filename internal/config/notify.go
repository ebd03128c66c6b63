package config

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/template"
	"time"

	"rhid/internal/config/strict"
	"rhid/internal/sys/secret"
	"rhid/internal/sys/textfile"
)

// Notify is one receiver of notifications: it has one of Webhook, Exec, Syslog and SNMP.
type Notify struct {
	// Alarms and the journal refer to the receiver by this name, for example when a delivery fails.
	Name string `yaml:"name" required:"true"`

	// The receiver gets alarms of this severity and above. A failover counts as a warning.
	Severity string `yaml:"severity" default:"warning" enum:"info,warning,critical"`

	// This limits the receiver to messages about these services. By default it hears of all.
	Services []string `yaml:"services"`

	// This limits the receiver to messages about the nodes of these sites, and to alarms of the whole cluster.
	Sites []string `yaml:"sites"`

	// Each node also sends its events of these kinds. Without them, a planned move sends nothing. The kind `intent` means operator
	// overrides, such as drains.
	Events []string `yaml:"events" enum:"service,route,neighbour,link,node,intent,daemon,drill"`

	// rhid leaves at least this time between two messages, and sends what has happened meanwhile as one batch.
	Every time.Duration `yaml:"every" default:"5s" min:"1s" max:"1h"`

	// A delivery or command that takes longer than this has failed.
	Timeout time.Duration `yaml:"timeout" default:"10s" min:"1s" max:"1m"`

	// rhid delivers each message as an HTTP POST request.
	Webhook *Webhook `yaml:"webhook"`

	// rhid runs a command for each alert, with the same limited privileges as an `exec` check.
	Exec *Hook `yaml:"exec"`

	// rhid sends its messages to a syslog server, in the format of RFC 5424.
	Syslog *Syslog `yaml:"syslog"`

	// rhid sends SNMP traps, which [RHID-MIB](../RHID-MIB.txt) defines.
	SNMP *SNMP `yaml:"snmp"`
}

// Webhook is an HTTP POST.
type Webhook struct {
	// rhid posts to this HTTP or HTTPS address. A status of 2xx counts as delivered.
	URL string `yaml:"url" required:"true" secret:"url"`

	// This selects the request body that the receiver expects. `json` is rhid's own format.
	Format string `yaml:"format" default:"json" enum:"json,alertmanager,slack,dingtalk,wecom,feishu"`

	// This file holds a Go `text/template` that replaces the request body, for a receiver that no `format` suits. See
	// [Notifications](../how-to/notifications.md).
	Template string `yaml:"template_file"`

	// rhid sends the first line of this file as a bearer token.
	TokenFile string `yaml:"token_file" secret:"file"`

	// rhid signs messages to a DingTalk or Feishu bot with the first line of this file.
	SecretFile string `yaml:"secret_file" secret:"file"`
}

// Hook is a command.
type Hook struct {
	// This is the program to run, followed by its arguments. It learns what has happened from environment variables whose names
	// begin with `RHID_`.
	Command []string `yaml:"command" required:"true" secret:"command"`

	// Each node calls the command as keepalived calls a notify script, whenever it becomes `MASTER`, `BACKUP` or `FAULT` for a
	// service. That lets you keep existing scripts.
	Keepalived bool `yaml:"keepalived"`
}

// Syslog is a syslog server (RFC 5424).
type Syslog struct {
	// This gives the server's transport, host and port, as in `udp://host:514`, `tcp://host:601` or `tls://host:6514`.
	Server string `yaml:"server" required:"true"`

	// Messages carry this facility number. 3 is `daemon`, and 16 to 23 are `local0` to `local7`.
	Facility int `yaml:"facility" default:"3" min:"0" max:"23"`

	// rhid verifies a TLS server against the authorities in this PEM file. By default it uses those of the system.
	CAFile string `yaml:"ca_file"`

	// rhid presents the certificate in this PEM file to a server that asks for one.
	CertFile string `yaml:"cert_file"`

	// This PEM file holds the private key for `cert_file`.
	KeyFile string `yaml:"key_file" secret:"file"`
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
	// Traps go to this address and port, such as `10.0.0.9:162`.
	Server string `yaml:"server" required:"true"`

	// The first line of this file is the SNMPv2c community.
	CommunityFile string `yaml:"community_file" secret:"file"`

	// rhid sends as this SNMPv3 user, with SHA-256 for authentication and AES for encryption.
	User string `yaml:"user"`

	// The first line of this file is the user's authentication password, of at least 8 characters.
	AuthFile string `yaml:"auth_file" secret:"file"`

	// The first line of this file is the user's privacy (encryption) password.
	PrivFile string `yaml:"priv_file" secret:"file"`

	// SNMPv3 traps carry this engine ID, which is written in hexadecimal. The receiver must have the user under the same ID.
	EngineID string `yaml:"engine_id" default:"80001f8804726869643030"`

	// Each node appends its name to `engine_id`, so that SNMPv3 traps are accepted even if the nodes' clocks differ. Create the user
	// at the receiver once for each node.
	EnginePerNode bool `yaml:"engine_per_node"`

	// rhid sends INFORM requests instead of traps, and repeats them until the receiver acknowledges them. Prefer this, because
	// nobody notices a lost trap.
	Inform bool `yaml:"inform"`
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

// Body returns the template of the webhook's body. If its file is empty or has text that is not UTF-8, Body returns both the
// template and an error, because a garbled page is better than none.
func (w *Webhook) Body(readFile func(string) ([]byte, error)) (*template.Template, error) {
	text := map[string]string{
		"json": "{{json .}}", "slack": formatSlack, "alertmanager": formatAlertmanager,
		"dingtalk": formatBotText, "wecom": formatBotText, "feishu": formatFeishu,
	}[w.Format]
	var fault error
	if w.Template != "" {
		b, err := textfile.ReadWith(w.Template, readFile)
		if err != nil {
			return nil, err
		}
		if err := CheckTemplateEncoding(b); err != nil {
			fault = fmt.Errorf("%s: %w", w.Template, err)
		} else if len(bytes.TrimSpace(b)) == 0 {
			fault = fmt.Errorf("%s is empty; write the body's template into it, or remove template_file", w.Template)
		}
		text = strings.ToValidUTF8(string(b), "\ufffd")
	}
	inJSON := func(v any) (string, error) { b, err := json.Marshal(v); return string(b), err }
	t, err := template.New(filepath.Base(w.Template)).Funcs(template.FuncMap{"json": inJSON}).Parse(text)
	if err != nil {
		return nil, cmp.Or(fault, fmt.Errorf("%s: %w", w.Template, err))
	}
	return t, fault
}

// templateComment matches a comment of text/template.
var templateComment = regexp.MustCompile(`(?s)\{\{(?:-\s)?/\*.*?\*/(?:\s-)?\}\}`)

// CheckTemplateEncoding returns a *textfile.EncodingError if a decoded template has bytes that are not UTF-8 outside its comments.
func CheckTemplateEncoding(text []byte) error {
	onlyLineEnds := func(comment []byte) []byte { return bytes.Repeat([]byte("\n"), bytes.Count(comment, []byte("\n"))) }
	return textfile.RequireUTF8(templateComment.ReplaceAllFunc(text, onlyLineEnds))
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
	u, err := url.Parse(secret.WithPlaceholders(w.URL))
	isUnknown := w.URL == secret.Mask || strings.HasPrefix(w.URL, "${file:") // The output of Show must load too.
	isHTTP := err == nil && u.Host != "" && strings.HasPrefix(u.Scheme, "http")
	v.refuse(!isUnknown && !isHTTP, p.With("url"), "must begin with http:// or https:// and a host")
	readUsable(v, p.With("template_file"), func(readFile func(string) ([]byte, error)) (*template.Template, error) {
		body, err := w.Body(readFile)
		if body != nil { // Its fault fails a check of the file and a reload, but must not keep the services down.
			return body, nil
		}
		return nil, err
	})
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
