package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
)

// Text from an argument, a file, the journal or the daemon is shown, but never starts a line.
func TestUserTextForgesNoLine(t *testing.T) {
	dir := t.TempDir()
	event := control.Event{Seq: 1, Time: time.Now(), Kind: "route", Subject: forgedLine, Service: "pos-" + forgedLine, What: "announced"}
	appendToJournal(t, dir, forgedLine, event)
	file := filepath.Join(dir, "rhid.yaml")
	yaml := strings.ReplaceAll("TEXT: 1\nchecks: {TEXT: {type: TEXT}}\nnodes: [{name: TEXT}]\n", "TEXT", strconv.Quote(forgedLine))
	if err := os.WriteFile(file, []byte(yaml), 0o600); err != nil {
		t.Fatal(err)
	}
	fill := strings.NewReplacer("TEXT", forgedLine, "DIR", dir, "FILE", file, "SOCKET", serving(t, &fakePair{events: []control.Event{event}}))
	for _, command := range []string{
		"audit show --dir DIR --service pos", "audit show --dir DIR --service atm", "audit show --since=TEXT", "audit verify --dir TEXT",
		"drain node:a --why TEXT --socket SOCKET", "status --socket SOCKET", "undrain node:a --socket SOCKET",
		"events --socket SOCKET", "explain TEXT --socket SOCKET", "config check TEXT", "config check FILE", "checks types TEXT",
	} {
		args := strings.Fields(command)
		for i := range args {
			args[i] = fill.Replace(args[i])
		}
		var out bytes.Buffer
		run(args, &out, &out)
		if !strings.Contains(out.String(), "FORGED") || strings.Contains(out.String(), "\nFORGED") {
			t.Errorf("%s:\n%s", command, &out)
		}
	}
}
