package config

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

const mistakesPage = "../../docs/how-to/troubleshooting.md"

// mistakesHead starts the generated table, which ends the page.
const mistakesHead = `<!-- Generated from here on: go test ./internal/config -run TestMistakes -update -->

| input | error |
|---|---|
`

// shownMistakes are those of the table wrong that the manual shows.
var shownMistakes = []string{
	"not YAML", "unknown key at the top", "unknown key of another check type", "list in place of a mapping",
	"node address twice", "node in no site", "node without a router id", "router is the node",
	"router address without interface", "hold time too short", "hold time in fractions", "keepalive too long",
	"TTL security and multihop", "multihop of iBGP", "source of another family", "IPv6 VIP without a next hop",
	"password file not there", "password file relative", "VIP of two services", "VIP is a node", "order with unknown node",
	"order with a node twice", "more healthy servers than there are", "min_healthy in words", "server twice", "unknown check",
	"timeout against the fast interval", "exec without command", "kernel witness", "stop before the drain is over",
	"socket", "endpoint for reports on the network, in the clear",
}

// TestMistakesInTheManual makes sure that docs/how-to/troubleshooting.md has the sentences as they
// are; TestWrong makes sure that they are what comes of each mistake.
func TestMistakesInTheManual(t *testing.T) {
	current, err := os.ReadFile(mistakesPage)
	if err != nil {
		t.Fatal(err)
	}
	prose, _, found := bytes.Cut(current, []byte(mistakesHead))
	if !found {
		t.Fatalf("%s lacks the start of the generated table:\n%s", mistakesPage, mistakesHead)
	}
	var page bytes.Buffer
	page.Write(prose)
	page.WriteString(mistakesHead)
	rows := 0
	for _, w := range slices.Concat(wrong, wrongServices) {
		if !slices.Contains(shownMistakes, w.name) {
			continue
		}
		_, sentence, _ := strings.Cut(w.want[0], ": ")
		fmt.Fprintf(&page, "| `%s` | %s |\n", cell(strings.TrimSpace(w.edits[0].new)), cell(sentence))
		rows++
	}
	if rows != len(shownMistakes) || rows < 30 {
		t.Errorf("%d of %d mistakes are in the table", rows, len(shownMistakes))
	}
	if *update {
		if err := os.WriteFile(mistakesPage, page.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if text, err := os.ReadFile(mistakesPage); err != nil || !bytes.Equal(text, page.Bytes()) {
		t.Errorf("docs/how-to/troubleshooting.md is not up to date (%v): go test ./internal/config -run TestMistakes -update", err)
	}
}
