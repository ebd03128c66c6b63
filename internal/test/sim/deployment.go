package sim

import (
	"fmt"
	"strings"

	"rhid/internal/operate/setup/starter"
)

// deploymentConfiguration returns the file that `rhid init` writes for the production page's flags, with the keys of Service.
// The flags lack only --keep-connections, because the simulator forwards no connections.
func (s setup) deploymentConfiguration() (string, error) {
	flags := s.deploymentFlags()
	answers := starter.Setup{Service: "s0", Vendor: "frr"}
	for _, question := range answers.LayoutQuestions() {
		question.Words = flags[question.Flag]
		if err := question.Parse(); err != nil {
			return "", fmt.Errorf("rhid init --%s: %w", question.Flag, err)
		}
	}
	files, err := answers.Files()
	if err != nil {
		return "", err
	}
	service := "  - name: s0\n"
	if s.Service != "" {
		service += "    <<: {" + s.Service + "}\n"
	}
	// A node would read the password's file.
	return strings.NewReplacer("password_file:", "#", "  - name: s0\n", service).Replace(files[0].Content), nil
}

// deploymentFlags returns the values of each flag of `rhid init`.
func (s setup) deploymentFlags() map[string][]string {
	flags := map[string][]string{}
	add := func(flag, format string, args ...any) {
		flags[flag] = append(flags[flag], fmt.Sprintf(format, args...))
	}
	for _, node := range s.nodes() {
		add("node", "%s:%s=10.7.%d.%d", node[:1], node, node[0], node[1])
	}
	add("vip", "s0=%s", strings.Join(s.vips(0), ","))
	for _, port := range s.clientPorts() {
		add("port", "%d", port)
	}
	for _, site := range s.sites() {
		add("haproxy", "%s:10.9.%d.1", site, site[0])
		if s.Policy == HostOSPF {
			add("area", "%s=%d", site, site[0])
			continue
		}
		add("router", "%s=10.1.%[2]d.254,10.1.%[2]d.253", site, site[0])
		add("router-asn", "%s=%d", site, 65001+int(site[0]-'a'))
	}
	if s.Policy == HostOSPF {
		add("ospf", "frr")
		add("interface", "eth1")
		add("router-interface", "lan")
	} else {
		add("asn", "65010")
	}
	return flags
}
