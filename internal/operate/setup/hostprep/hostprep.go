// Package hostprep has the shell script behind rhid prepare-host, which sets up a host's routing daemon for OSPF.
// The script is part of the binary, so that an upgrade corrects it. All that it knows about a site is in the host's file.
package hostprep

import (
	_ "embed"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"text/template"

	"rhid/internal/operate/setup/routerconf"
)

//go:embed prepare-host.sh.tmpl
var scriptTemplate string

// facts are the parts of a host's file that select the script's steps.
type facts struct {
	Daemon      string   // routerconf.FRR or routerconf.BIRD
	TierDevices []string // the devices that must exist before rhid starts
}

// Script returns the script for the text of a host's file, as rhid config router prints it. The script takes the file's
// path as its argument. Script fails if the text is for neither FRR nor BIRD.
func Script(hostFile string) (string, error) {
	switch {
	case regexp.MustCompile(`(?m)^router ospf`).MatchString(hostFile):
		return render(facts{Daemon: routerconf.FRR, TierDevices: tierDevices(hostFile)})
	case regexp.MustCompile(`(?m)^protocol ospf `).MatchString(hostFile):
		return render(facts{Daemon: routerconf.BIRD})
	}
	return "", errors.New("not a host's file for OSPF; " +
		"print one with: rhid config router rhid.yaml --via kernel --side host --node NODE --secrets")
}

// RoutesScript returns the script that takes the argument --routes, and then only updates FRR's filter.
func RoutesScript() (string, error) {
	return render(facts{Daemon: routerconf.FRR})
}

// tierDevices returns the devices in FRR's route-map that are named by owned.TierDevice. Any others are the operator's to create.
func tierDevices(hostFile string) (devices []string) {
	for _, match := range regexp.MustCompile(`(?m)^ match interface (rhid-t[0-9]+)$`).FindAllStringSubmatch(hostFile, -1) {
		devices = append(devices, match[1])
	}
	return devices
}

func render(f facts) (string, error) {
	var script strings.Builder
	if err := template.Must(template.New("prepare-host").Parse(scriptTemplate)).Execute(&script, f); err != nil {
		return "", fmt.Errorf("writing the script for %s: %w", f.Daemon, err)
	}
	return script.String(), nil
}
