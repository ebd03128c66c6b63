package banklab

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// largeBankFactor is how many services a large bank has for each of the reference deployment's. Their VIPs are ten apart.
const largeBankFactor = 10

// copySeparator stands between a service's name and the number of its copy, as in atm-copy3.
const copySeparator = "-copy"

// addServiceCopies adds nine copies of each service to the files of prepare.sh.
// A copy has its own VIP and its own section in HAProxy, and the port, nodes and servers of its original.
func addServiceCopies(tb testing.TB, dir string) {
	tb.Helper()
	service := regexp.MustCompile(`(?m)^  - name: (\w+)\n(?:    scope: .*\n)?    vips: .*\n(?:    .*\n)+`)
	listenSection := regexp.MustCompile(`(?m)^listen (\w+)\n(?:  .*\n)+`)
	for file, section := range map[string]*regexp.Regexp{
		"rhid.yaml": service, "haproxy-beijing.cfg": listenSection, "haproxy-shanghai.cfg": listenSection,
	} {
		path := filepath.Join(dir, file)
		text, err := os.ReadFile(path)
		if err != nil {
			tb.Fatal(err)
		}
		if found := len(section.FindAll(text, -1)); found != len(Nodes()) {
			tb.Fatalf("%s has %d services, want one for each node", file, found)
		}
		edited := section.ReplaceAllStringFunc(string(text), func(original string) string {
			return withCopies(original, section.FindStringSubmatch(original)[1])
		})
		if err := os.WriteFile(path, []byte(edited), 0o600); err != nil {
			tb.Fatal(err)
		}
	}
}

// withCopies returns the text of one service, followed by its copies.
func withCopies(original, name string) string {
	vip := regexp.MustCompile(`(10\.255\.0\.\d)0\b`)
	all := []string{original}
	for number := 1; number < largeBankFactor; number++ {
		renamed := strings.ReplaceAll(original, " "+name, fmt.Sprint(" ", name, copySeparator, number))
		all = append(all, vip.ReplaceAllString(renamed, "${1}"+strconv.Itoa(number)))
	}
	return strings.Join(all, "")
}

// originalOf returns the name of the service of which a service is a copy, or else its own name.
func originalOf(service string) string {
	original, _, _ := strings.Cut(service, copySeparator)
	return original
}
