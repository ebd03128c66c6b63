package importer

import (
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file gives a service a check of each certificate with which HAProxy ends its clients' TLS. A standby does not have
// the VIP, and a request there would reach a server. So each certificate gets a listener of its own on the loopback address.

const (
	certificateFrontend  = "rhid-certificate-"
	firstCertificatePort = 19443
)

// certificate is what a bind line loads, with the listener at which rhid reads it.
type certificate struct {
	option, file string // crt or crt-list, and its argument
	port         int
	isNew        bool // HAProxy's configuration lacks the listener.
}

// certificatesOf returns the certificates that a bind line loads. Their ports are not set.
func certificatesOf(bind *directive) (found []certificate) {
	for i := 2; i+1 < len(bind.words); i++ {
		if isOneOf(bind.words[i], "crt crt-list") {
			found = append(found, certificate{option: bind.words[i], file: bind.words[i+1]})
		}
	}
	return found
}

// listenerFor returns a certificate with its port. It reuses a listener that an earlier import has added.
func (f *haproxyFile) listenerFor(c certificate) certificate {
	isSame := func(o certificate) bool { return o.option == c.option && o.file == c.file }
	if i := slices.IndexFunc(f.certificates, isSame); i >= 0 {
		return f.certificates[i]
	}
	isTaken := map[int]bool{}
	for _, l := range f.listeners {
		if strings.HasPrefix(l.frontend.name(), certificateFrontend) && slices.ContainsFunc(certificatesOf(l.bind), isSame) {
			c.port = l.port
		}
		isTaken[l.port] = true
	}
	for _, other := range f.certificates {
		isTaken[other.port] = true
	}
	c.isNew = c.port == 0
	for port := firstCertificatePort; c.port == 0; port++ {
		if !isTaken[port] {
			c.port = port
		}
	}
	f.certificates = append(f.certificates, c)
	return c
}

// watchCertificates adds a check for each certificate that the instance's clients may get.
func (in *instance) watchCertificates(routes []haproxyRoute) {
	f := in.host.proxy
	seen := map[*directive]bool{}
	for _, route := range routes {
		for _, bind := range route.binds {
			if seen[bind] || !slices.Contains(bind.words, "ssl") {
				continue
			}
			seen[bind] = true
			if certificatesOf(bind) == nil {
				f.actionf(bind, "watch its certificate by other means; rhid gets no check of it, because this line has no crt")
			}
			for _, c := range certificatesOf(bind) {
				in.watchCertificate(bind, f.listenerFor(c))
			}
		}
	}
}

func (in *instance) watchCertificate(bind *directive, c certificate) {
	extension := path.Ext(c.file)
	if c.option == "crt-list" || !isOneOf(extension, ".pem .crt .cer") {
		in.host.proxy.actionf(bind, "if %.100s has several certificates, copy the check for each further one, with its name as "+
			"server_name; the check reads only the default one", c.file)
	}
	watch := &check{at: bind, name: "certificate-" + strings.TrimSuffix(path.Base(c.file), extension), onlyWarns: true}
	watch.fields.set("type", "https")
	watch.fields.set("address", c.address().String())
	watch.fields.set("skip_verify", "true")
	watch.fields.set("warn_days", "30")
	in.checks = append(in.checks, watch)
}

func (c certificate) address() netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), uint16(c.port)) //nolint:gosec // maxListeners leaves a free port
}

var plainHAProxyWord = regexp.MustCompile(`^[\w@./:+-]+$`)

// haproxyWord quotes a word for HAProxy. A variable that the import does not know stays a variable.
func haproxyWord(word string) string {
	if plainHAProxyWord.MatchString(word) {
		return word
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "${", "${", "$", `\$`).Replace(word) + `"`
}

// missingListeners returns the sections that HAProxy's configuration lacks for the checks of its certificates.
func (f *haproxyFile) missingListeners() string {
	var text strings.Builder
	for _, c := range f.certificates {
		if !c.isNew {
			continue
		}
		name := fmt.Sprint(certificateFrontend, c.port)
		fmt.Fprintf(&text, "\n# rhid reads the certificate here. If you give the service another file, change this line too.\n"+
			"frontend %s\n    bind %s ssl %s %s\n    mode http\n    timeout client 5s\n    monitor-uri /\n",
			name, c.address(), c.option, haproxyWord(c.file))
		if f.hasDefaultBackend { // HAProxy refuses an inherited backend in TCP mode.
			fmt.Fprintf(&text, "    default_backend %s-none\nbackend %[1]s-none\n    mode http\n", name)
		}
	}
	return text.String()
}

// onlyWarning returns the YAML of a member that runs some checks for their warnings, and passes whatever they find.
func (c *cluster) onlyWarning(names []string) string {
	passes := &check{name: "always-passes"}
	passes.fields.set("type", "file")
	passes.fields.set("path", "/proc/never-exists") // Nobody can create a file there.
	passes.fields.set("absent", "true")
	return "{any: [" + strings.Join(append(names, scalar(c.addCheck(passes, nil))), ", ") + "]}"
}
