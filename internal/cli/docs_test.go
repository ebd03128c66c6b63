package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rhid/internal/config"
	"rhid/internal/monitoring/audit/notify"
)

// block is a code block of a page: fenced and labelled, or indented shell commands.
type block struct{ at, kind, text string }

func blocks(file, page string) []block {
	var all []block
	fenced := false
	indented := false
	for i, line := range strings.Split(page, "\n") {
		at := fmt.Sprintf("%s:%d", file, i+1)
		kind, fence := strings.CutPrefix(line, "```")
		switch {
		case fence:
			if fenced = !fenced; fenced {
				all = append(all, block{at, kind, ""})
			}
		case fenced:
			all[len(all)-1].text += line + "\n"
		case strings.HasPrefix(line, "    "):
			if !indented {
				all = append(all, block{at, "sh", ""})
			}
			all[len(all)-1].text += line[4:] + "\n"
		}
		indented = !fenced && strings.HasPrefix(line, "    ")
	}
	return all
}

// frame completes a part of a configuration: each key that the part lacks comes from here.
var frame = map[string]string{
	"bgp:":      "bgp: {asn: 65010}\n",
	"sites:":    "sites: [{name: beijing, routers: [{name: tor-1, address: 10.1.0.1, asn: 65000, bfd: {}}]}]\n",
	"nodes:":    "nodes: [{name: lb-bj-1, site: beijing, address: 10.1.0.11}]\n",
	"services:": "services: [{name: counter, vips: [10.255.0.20/32], ports: [443], via: [bgp, kernel], check: CHECK}]\n",
}

var (
	firstNamedCheck = regexp.MustCompile(`(?m)^checks:\n  ([\w-]+):(.*)`)
	orderedNodes    = regexp.MustCompile(`order: \[(.*?)\]`)
)

func hasTopLevelKey(text, key string) bool { return strings.Contains("\n"+text, "\n"+key) }

// addFrame adds the keys that a part of a configuration lacks. The frame's service uses the part's first named check, if there is one.
func addFrame(text string) string {
	check := `{type: tcp, address: "10.9.1.1:80"}`
	if named := firstNamedCheck.FindStringSubmatch(text); named != nil {
		check = named[1]
		if !strings.Contains(named[2], "address:") {
			check += `, servers: {addresses: ["10.9.1.1:80"]}`
		}
	}
	for key, value := range frame {
		if !hasTopLevelKey(text, key) {
			text += strings.Replace(value, "CHECK", check, 1)
		}
	}
	return text
}

// addOrderedNodes adds a cluster of the nodes that the services' takeover orders name.
func addOrderedNodes(text string) string {
	var names []string
	for _, order := range orderedNodes.FindAllStringSubmatch(text, -1) {
		names = append(names, strings.Split(order[1], ", ")...)
	}
	if len(names) == 0 {
		return text
	}
	slices.Sort(names)
	var nodes strings.Builder
	for i, name := range slices.Compact(names) {
		fmt.Fprintf(&nodes, "  - {name: %s, site: beijing, address: 10.1.0.%d}\n", name, 11+i)
	}
	return text + "cluster: {key_file: /var/lib/rhid/gossip.keys}\nnodes:\n" + nodes.String()
}

// checkExample runs "rhid config check" on a configuration, or on a part without services, and returns its warnings.
func checkExample(t *testing.T, text string) (warnings string, err error) {
	t.Helper()
	if !hasTopLevelKey(text, "services:") {
		text = addFrame(text)
	}
	file := filepath.Join(t.TempDir(), "rhid.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var out, errs bytes.Buffer
	if status := run([]string{"config", "check", "--no-files", file}, &out, &errs); status != 0 {
		return "", fmt.Errorf("exit status %d\n%s%s", status, &out, &errs)
	}
	return errs.String(), nil
}

// validateConfig accepts a configuration that has only warnings.
func validateConfig(t *testing.T, text string) error {
	t.Helper()
	_, err := checkExample(t, text)
	return err
}

// validateExample accepts only a configuration that we can recommend, which is one without a warning.
func validateExample(t *testing.T, text string) error {
	t.Helper()
	warnings, err := checkExample(t, text)
	if warnings != "" {
		return errors.New(warnings)
	}
	return err
}

var (
	word   = regexp.MustCompile(`(?:[^\s'"]|'[^']*'|"[^"]*")+`)
	prompt = regexp.MustCompile(`(?m)^(?:[a-z0-9-]+#|[a-z0-9-]*\$) (.*)$`)
	inline = regexp.MustCompile("`rhid ([^`]+)`")
)

var savedFlags = regexp.MustCompile(`[#$] echo ([^>]*)>cluster\.flags\n`)

// withSavedFlags puts the flags that a page saves in the file cluster.flags into the commands that read that file.
func withSavedFlags(page string) string {
	saved := savedFlags.FindStringSubmatch(page)
	if saved == nil {
		return page
	}
	return strings.ReplaceAll(page, "$(cat cluster.flags)", strings.ReplaceAll(saved[1], "\\\n", ""))
}

// commands returns the rhid commands in a shell line, without redirections and comments.
func commands(line string) [][]string {
	var all [][]string
	begins := true
	inRhid := false
	for _, w := range word.FindAllString(line, -1) {
		switch {
		case strings.HasPrefix(w, "#") || strings.HasPrefix(w, ">"):
			return all
		case begins && w == "rhid":
			all = append(all, nil)
			inRhid = true
		case w == "|" || w == "&&":
			inRhid = false
		case inRhid:
			all[len(all)-1] = append(all[len(all)-1], strings.Trim(w, `[]'"`))
		}
		begins = w == "|" || w == "&&" || w == "sudo"
	}
	return all
}

// validateCommand parses a command line. In a synopsis (a|b, or inline code) it checks only the names.
func validateCommand(t *testing.T, words []string, whole bool) error {
	t.Helper()
	for i, w := range words {
		if one, other, several := strings.Cut(w, "|"); several {
			rest := append([]string{other}, words[i+1:]...)
			if err := validateCommand(t, append(words[:i:i], rest...), false); err != nil {
				return err
			}
			words = append(append(words[:i:i], one), words[i+1:]...)
			whole = false
			break
		}
	}
	root := newRootCmd(testBuild)
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd(words...)
	cmd, rest, err := root.Find(words)
	if err == nil {
		err = cmd.ParseFlags(rest)
	}
	if err != nil || !whole {
		if !whole && err != nil && strings.HasPrefix(err.Error(), "flag needs an argument") {
			return nil
		}
		return err
	}
	if cmd.Flags().Lookup("socket") != nil {
		var errs bytes.Buffer
		if status := run(append(words, "--socket", filepath.Join(t.TempDir(), "none")), &errs, &errs); status != exitUnreachable &&
			!strings.Contains(errs.String(), ": no such file") && !strings.Contains(errs.String(), "there is no journal") {
			return fmt.Errorf("exit status %d: %s", status, errs.String())
		}
	}
	return cmd.ValidateArgs(cmd.Flags().Args())
}

// validateInlineCommand checks a command within a sentence. It may be only a name with some flags, but one that has an argument must
// have the right number of them.
func validateInlineCommand(t *testing.T, words []string) error {
	t.Helper()
	if err := validateCommand(t, slices.Clone(words), false); err != nil {
		return err
	}
	cmd, rest, err := newRootCmd(testBuild).Find(words)
	isSynopsis := strings.ContainsAny(strings.Join(words, " "), "|…") || err != nil || cmd.ParseFlags(rest) != nil
	if isSynopsis || cmd.Flags().NArg() == 0 || !cmd.Runnable() {
		return nil
	}
	return cmd.ValidateArgs(cmd.Flags().Args())
}

func TestInlineCommandWithASurplusArgumentIsRefused(t *testing.T) {
	for line, isValid := range map[string]bool{"switch": true, "switch SERVICE --to NODE": true, "switch SERVICE NODE": false} {
		if err := validateInlineCommand(t, strings.Fields(line)); (err == nil) != isValid {
			t.Errorf("rhid %s: %v", line, err)
		}
	}
}

// validateTemplate checks a webhook's message template.
func validateTemplate(text string) error {
	hook := config.Webhook{Template: "/template"}
	form, err := hook.Body(func(string) ([]byte, error) { return []byte(text), nil })
	var body bytes.Buffer
	if err == nil {
		err = form.Execute(&body, notify.Message{Alerts: make([]notify.Alert, 2)})
	}
	if err == nil && !json.Valid(body.Bytes()) {
		err = fmt.Errorf("not JSON: %s", body.String())
	}
	return err
}

// others are the programs besides rhid that the manual calls.
var others = regexp.MustCompile(
	`^(\./\S+|\(cd|\(key=\S+|\(umask|apt|cat|chmod|chown|cp|curl|dpkg|echo|for|go|install|journalctl|ip|make|mkdir|mv|nft|openssl|` +
		`printf|promtool|reboot|rhid-push-files|rm|scp|sed|sleep|ssh|sudo|sysctl|systemctl|tar|touch|vtysh)\s`)

// validateShell reports invalid rhid commands, unknown programs, and warnings about the file of a `rhid init`.
func validateShell(t *testing.T, text string) error {
	t.Helper()
	var errs []error
	for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", "")) {
		all := commands(line)
		if len(all) == 0 && !others.MatchString(line) {
			errs = append(errs, fmt.Errorf("%q is no command", line))
		}
		for _, c := range all {
			if err := validateCommand(t, c, true); err != nil {
				errs = append(errs, fmt.Errorf("%s%w", line, err))
			}
			if len(c) > 1 && c[0] == "init" {
				// The example's own --dir would put the files into the source tree.
				flags := regexp.MustCompile(`--dir[ =]\S+`).ReplaceAllString(strings.Join(c[1:], " "), "")
				_, _, files := initFiles(t, flags)
				errs = append(errs, validateExample(t, files["rhid.yaml"]))
			}
		}
	}
	return errors.Join(errs...)
}

// Every configuration and command in the manual must be valid, and no configuration may draw a warning. Three labels exempt
// a block: "text" and "mermaid" are not meant to be copied, and "… fragment" is part of a file. A fragment that has services with
// their health checks is checked all the same. An example whose subject is a warning has the label "text".
func TestManualExamplesAreValid(t *testing.T) {
	pages, err := filepath.Glob("../../docs/*/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range append(pages, "../../README.md", "../../README.zh.md") {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, b := range blocks(filepath.Base(page), withSavedFlags(string(text))) {
			if err := b.check(t); err != nil {
				t.Errorf("%s: %v", b.at, err)
			}
		}
		for _, m := range inline.FindAllStringSubmatch(string(text), -1) {
			if err := validateInlineCommand(t, strings.Fields(m[1])); err != nil {
				t.Errorf("%s: %s: %v", filepath.Base(page), m[0], err)
			}
		}
	}
}

func TestManualExampleWithAWarningIsRefused(t *testing.T) {
	const risky = `{type: tcp, address: "self:3306"}`
	for _, b := range []block{
		{"a named check", "yaml", "checks:\n  atm: " + risky + "\n"},
		{"a service", "yaml fragment", "services:\n  - {name: atm, vips: [10.255.0.10/32], order: [a1, a2], check: " + risky + "}\n"},
	} {
		if err := b.check(t); err == nil || !strings.Contains(err.Error(), "warning: each check connects") {
			t.Errorf("%s: got %v, want the warning about logins", b.at, err)
		}
	}
}

func (b *block) check(t *testing.T) error {
	t.Helper()
	switch {
	case b.kind == "yaml":
		return validateExample(t, b.text)
	case b.kind == "yaml fragment" && hasTopLevelKey(b.text, "services:") && strings.Contains(b.text, "check:"):
		return validateExample(t, addFrame(addOrderedNodes(b.text)))
	case b.kind == "json template":
		return validateTemplate(b.text)
	case b.kind == "sh" && strings.HasPrefix(b.text, "#!/bin/sh\n"): // the page's lab test runs it
		return exec.CommandContext(t.Context(), "sh", "-n", "-c", b.text).Run()
	case b.kind == "sh":
		return validateShell(t, b.text)
	case b.kind == "console":
		var typed strings.Builder
		for _, m := range prompt.FindAllStringSubmatch(strings.ReplaceAll(b.text, "\\\n", ""), -1) {
			typed.WriteString(m[1] + "\n")
		}
		return validateShell(t, typed.String())
	case b.kind == "text" || b.kind == "mermaid" || strings.HasSuffix(b.kind, " fragment"):
		return nil
	default:
		return fmt.Errorf("nothing checks a block of kind %q", b.kind)
	}
}
