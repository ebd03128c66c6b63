package importer

import (
	"fmt"
	"strconv"
	"strings"
)

// This file writes the notes at the end of the output. What the operator must do comes first.

// notes collects the places of each distinct remark, in the order of the files.
type notes struct {
	remarks []string
	places  map[string][]string
}

// add records the reasons for a directive. It names the directive only by its keyword, because the arguments may be secrets.
func (n *notes) add(d *directive, reasons []string) {
	at := d.place.String()
	if !d.used && d.end > d.line {
		at += "-" + strconv.Itoa(d.end)
	}
	for _, reason := range reasons {
		remark := fmt.Sprintf("%.60s: %s", d.keyword(), reason)
		if n.places[remark] == nil {
			n.remarks = append(n.remarks, remark)
		}
		if places := n.places[remark]; len(places) == 0 || places[len(places)-1] != at {
			n.places[remark] = append(places, at)
		}
	}
}

// addSkipped adds a directive, and the parts of it that other files contribute.
func (n *notes) addSkipped(d, top *directive, parentFile string) {
	if d.file != parentFile {
		n.add(d, top.notes)
	}
	for _, child := range d.children {
		n.addSkipped(child, top, d.file)
	}
}

// generalActions returns what the operator must do that concerns no single line of the files.
func (c *cluster) generalActions(result *Result) (actions []string) {
	for _, file := range result.HAProxyAdditions {
		actions = append(actions, fmt.Sprintf("HAProxy lacks the lines of %s, which the import has printed; %s, and reload HAProxy. "+
			"If a tool manages that file, add them to its template", file.Name, file.Purpose))
	}
	for _, room := range c.options.RoomAmongHosts() {
		actions = append(actions, fmt.Sprintf("allow leaves room for further VIPs in %s, on a LAN with other hosts. "+
			"If that block is not set aside for VIPs, import again with --allow", room))
	}
	for _, vip := range c.options.VIPsWithoutRoom() {
		actions = append(actions, fmt.Sprintf("allow has no room beside %s, because other hosts may be near it. "+
			"So that a later VIP needs no change at routers or hosts, import again with --allow, and add a range for it", vip.Addr()))
	}
	return actions
}

func (c *cluster) writeNotes(w *writer, result *Result) {
	actions := &notes{places: map[string][]string{}, remarks: c.generalActions(result)}
	changed := &notes{places: map[string][]string{}}
	skipped := &notes{places: map[string][]string{}}
	var visit func([]*directive)
	visit = func(directives []*directive) {
		for _, d := range directives {
			actions.add(d, d.actions)
			if d.used {
				changed.add(d, d.notes)
				visit(d.children)
			} else {
				skipped.addSkipped(d, d, "")
			}
		}
	}
	for _, proxy := range c.proxies {
		visit(proxy.remarks)
	}
	for _, h := range c.hosts {
		visit(h.directives)
	}
	actions.write(w, "Do this before you go live:")
	changed.write(w, "Translated with a difference:")
	skipped.write(w, "Not translated:")
}

func (n *notes) write(w *writer, heading string) {
	if n.remarks != nil {
		w.linef("\n# %s", heading)
	}
	for _, remark := range n.remarks {
		w.wrap("# - ", "#   ", remark)
		if places := n.places[remark]; places != nil {
			w.wrap("#     at ", "#        ", strings.Join(places, ", "))
		}
	}
}

// commentWidth is the length at which comments are wrapped. Only a single word can make a line longer.
const commentWidth = 100

// wrap writes a comment whose first line begins with first, and whose other lines begin with rest.
func (w *writer) wrap(first, rest, text string) {
	line := first
	for i, word := range strings.Fields(comment(text)) {
		switch {
		case i == 0:
			line += word
		case len(line)+1+len(word) > commentWidth:
			w.linef("%s", line)
			line = rest + word
		default:
			line += " " + word
		}
	}
	w.linef("%s", line)
}
