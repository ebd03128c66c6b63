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
	"strings"
	"testing"

	"rhid/internal/audit/notify"
	"rhid/internal/config"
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
	"bgp:":   "bgp: {asn: 65010}\n",
	"sites:": "sites: [{name: beijing, routers: [{name: tor-1, address: 10.1.0.1, asn: 65000, bfd: {}}]}]\n",
	"nodes:": "nodes: [{name: lb-bj-1, site: beijing, address: 10.1.0.11}]\n",
	"services:": "services: [{name: counter, vips: [10.255.0.20/32], via: [bgp, kernel], " +
		"check: {type: tcp}, servers: {addresses: [\"self:80\"]}}]\n",
}

// validateConfig runs "rhid config check" on a configuration or a fragment.
func validateConfig(t *testing.T, text string) error {
	t.Helper()
	if !strings.Contains("\n"+text, "\nservices:") {
		for key, value := range frame {
			if !strings.Contains("\n"+text, "\n"+key) {
				text += value
			}
		}
	}
	file := filepath.Join(t.TempDir(), "rhid.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var errs bytes.Buffer
	if status := run([]string{"config", "check", "--no-files", file}, &errs, &errs); status != 0 {
		return fmt.Errorf("exit status %d\n%s", status, errs.String())
	}
	return nil
}

var (
	word   = regexp.MustCompile(`(?:[^\s'"]|'[^']*'|"[^"]*")+`)
	prompt = regexp.MustCompile(`(?m)^(?:[a-z0-9-]+#|[a-z0-9-]*\$) (.*)$`)
	inline = regexp.MustCompile("`rhid ([^`]+)`")
)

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
		begins = w == "|" || w == "&&"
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
	`^(\./\S+|\(umask|apt|cat|chmod|chown|cp|curl|echo|for|go|install|journalctl|ip|make|nft|openssl|printf|reboot|rm|scp|ssh|sudo|` +
		`sysctl|systemctl|tar|touch|vtysh)\s`)

// validateShell reports invalid rhid commands and unknown programs.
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
		}
	}
	return errors.Join(errs...)
}

// Every configuration and command in the manual must be valid. Three labels exempt a block:
// "text" and "mermaid" are not meant to be copied, and "… fragment" is part of another program's file.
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
		for _, b := range blocks(filepath.Base(page), string(text)) {
			if err := b.check(t); err != nil {
				t.Errorf("%s: %v", b.at, err)
			}
		}
		for _, m := range inline.FindAllStringSubmatch(string(text), -1) {
			if err := validateCommand(t, strings.Fields(m[1]), false); err != nil {
				t.Errorf("%s: %s: %v", filepath.Base(page), m[0], err)
			}
		}
	}
}

func (b *block) check(t *testing.T) error {
	t.Helper()
	switch {
	case b.kind == "yaml":
		return validateConfig(t, b.text)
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
