package starter

import (
	"crypto/rand"
	_ "embed"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/operate/setup/routerconf"
)

// ConfigName is the configuration's file name.
const ConfigName = "rhid.yaml"

// The production settings of a new cluster.
const (
	KeyFile      = "/var/lib/rhid/gossip.keys" // where the daemon can rotate it
	PasswordFile = "/etc/rhid/bgp.password"
	BFD          = "{interval: 300ms, multiplier: 3}"
)

//go:embed rhid.yaml.tmpl
var configTemplate string

// File is a generated file.
type File struct {
	Name, Purpose, Content string
	Secret                 bool
}

// Order returns the nodes' names.
func (s *Setup) Order() (names []string) {
	for _, n := range s.Nodes {
		names = append(names, n.Name)
	}
	return names
}

// HasIPv6 reports whether any router has an IPv6 address. Each session must then be limited to its own family.
func (s *Setup) HasIPv6() bool { return slices.ContainsFunc(s.Routers, netip.Addr.Is6) }

// Hold returns the hold time that suits the routers, or 0 for the default.
func (s *Setup) Hold() time.Duration {
	if routerconf.IsHardware(s.Vendor) {
		return routerconf.HardwareHold
	}
	return 0
}

// Files returns a valid configuration, new secrets and the routers' texts.
func (s *Setup) Files() ([]File, error) {
	if !plainName.MatchString(s.Service) {
		return nil, fmt.Errorf("--service %q: use letters, digits, '.', '_' and '-'", s.Service)
	}
	if err := s.checkVIPs(); err != nil {
		return nil, err
	}
	for _, vip := range s.VIPs {
		for _, site := range s.Sites() {
			hasRouter := slices.ContainsFunc(site.Routers, func(router netip.Addr) bool { return router.Is4() == vip.Addr().Is4() })
			if !hasRouter && !s.UsesOSPF() {
				return nil, fmt.Errorf("--vip %s: no --router has an address of its family in the site %s", vip.Addr(), site.Name)
			}
		}
	}
	vendor, err := routerconf.ParseVendor(s.Vendor)
	if err != nil {
		return nil, err
	}
	s.Vendor = vendor
	text, err := s.render(ConfigName)
	if err != nil {
		return nil, err
	}
	cfg, err := config.Parse(ConfigName, []byte(text), nil)
	if err != nil { // not wrapped, because the positions refer to a file that the user has not seen
		return nil, errors.New("the flags give an invalid configuration:\n" + position.ReplaceAllString(err.Error(), "  "))
	}
	files, err := s.FilesWith(text, cfg)
	if err != nil || !s.UsesHAProxy() {
		return files, err
	}
	haproxy, err := s.haproxyFiles()
	return append(files, haproxy...), err
}

// render returns the configuration, or one of the parts that its template names.
func (s *Setup) render(name string) (string, error) {
	functions := template.FuncMap{
		"word": word, "list": list, "join": strings.Join,
		"keyFile": func() string { return KeyFile }, "bfd": func() string { return BFD },
		"ospfPasswordFile": func() string { return ospfPasswordFile },
	}
	var text strings.Builder
	err := template.Must(template.New(ConfigName).Funcs(functions).Parse(configTemplate)).ExecuteTemplate(&text, name, s)
	return text.String(), err
}

// FilesWith returns a configuration with its new secrets, and the texts for the routers and the hosts.
// If cfg is nil, because the text is not valid yet, there are no such texts.
func (s *Setup) FilesWith(text string, cfg *config.Config) ([]File, error) {
	const passwordLength = 24 // 120 bits; Cisco takes 25 characters, and wants a letter first
	password := "R" + rand.Text()[:passwordLength]
	files := []File{
		{Name: ConfigName, Purpose: "the configuration of all nodes", Content: text, Secret: config.MayHoldSecret(cfg)},
		{
			Name: filepath.Base(KeyFile), Purpose: "encrypts their gossip; keep it secret", Secret: true,
			Content: base64.StdEncoding.EncodeToString(cluster.GenerateKey()) + "\n",
		},
	}
	if s.UsesOSPF() {
		more, err := s.ospfFiles(cfg)
		return append(files, more...), err
	}
	if s.KeepsSessions() {
		return files, nil
	}
	files = append(files, File{
		Name: filepath.Base(PasswordFile), Purpose: "signs their BGP sessions; keep it secret", Content: password + "\n", Secret: true,
	})
	if cfg == nil {
		return files, nil
	}
	for _, router := range s.Routers {
		text, err := routerconf.Write(cfg, routerconf.Options{
			For: s.Vendor, Via: config.ViaBGP, Side: routerconf.SideBoth, Routers: []string{router.String()}, RouterInterface: "eth0",
			Prerequisites: true, Password: func(config.Router) (string, error) { return password, nil },
		})
		if err != nil {
			return nil, err
		}
		name := "router-" + strings.ReplaceAll(router.String(), ":", "-") + ".conf"
		files = append(files, File{Name: name, Purpose: "for that router; it has the password", Content: text, Secret: true})
	}
	return files, nil
}

var (
	position    = regexp.MustCompile(`(?m)^rhid\.yaml:\d+:\d+: `)
	needsQuotes = regexp.MustCompile(`(?i)[: ]|^(y|n|yes|no|on|off|true|false|null|\d[^.]*|\d*\.\d*)$`)
)

// word quotes a text that YAML would read as something else.
func word(value any) string {
	text := fmt.Sprint(value)
	_, isPort := value.(uint16)
	_, isNumber := value.(int)
	if !isPort && !isNumber && needsQuotes.MatchString(text) {
		return strconv.Quote(text)
	}
	return text
}

func list(values any) string {
	var words []string
	for _, value := range reflect.ValueOf(values).Seq2() {
		words = append(words, word(value.Interface()))
	}
	return "[" + strings.Join(words, ", ") + "]"
}

// Write creates all files or none.
func Write(dir string, files []File) error {
	for _, f := range files {
		path := filepath.Join(dir, f.Name)
		if _, err := os.Lstat(path); err == nil {
			return fmt.Errorf("%s exists; remove it, or choose another --dir", path)
		}
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	for i, f := range files {
		if err := create(filepath.Join(dir, f.Name), &f); err != nil {
			for _, written := range files[:i] {
				err = errors.Join(err, os.Remove(filepath.Join(dir, written.Name)))
			}
			return err
		}
	}
	return nil
}

func create(path string, f *File) error {
	mode := fs.FileMode(0o644)
	if f.Secret {
		mode = 0o600
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = file.WriteString(f.Content)
	if err = errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
