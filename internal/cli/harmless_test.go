package cli

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"
	"testing"
	"unicode/utf8"
)

// Untrusted text, such as a certificate's name, must not clear the screen, set the title or reverse the text direction.
func TestScreenEscapesControlCharacters(t *testing.T) {
	for in, want := range map[string]string{
		"plain, ünïcode, 中文\n":            "plain, ünïcode, 中文\n",
		"\x1b[2J\x1b]0;title\a":           `\u001b[2J\u001b]0;title\u0007`,
		"C1 \u009b31m":                    `C1 \u009b31m`,
		"a\rb\bc\td\x7f":                  "a\\u000db\\u0008c\td\\u007f",
		"\u202egnp.exe\u2066\u200f\u2028": `\u202egnp.exe\u2066\u200f\u2028`,
		"broken \xff\xc3(":                `broken \xff\xc3(`,
		"cut off \xe4\xb8":                `cut off \xe4\xb8`,
	} {
		for size := 1; size <= len(in); size++ { // for every write size
			var b bytes.Buffer
			h := newScreen(&b)
			for rest := in; rest != ""; {
				n := min(size, len(rest))
				if wrote, err := io.WriteString(h, rest[:n]); wrote != n || err != nil {
					t.Fatal(wrote, err)
				}
				rest = rest[n:]
			}
			if err := h.flush(); err != nil || b.String() != want {
				t.Errorf("%q in pieces of %d became %q, want %q", in, size, b.String(), want)
			}
		}
	}
}

func TestEscapedJSONRoundTrips(t *testing.T) {
	const text = "\x1b[31m \u009b2J \u202e \x7f"
	var b bytes.Buffer
	if err := printJSON(newScreen(&b), text); err != nil {
		t.Fatal(err)
	}
	if strings.ContainsFunc(b.String(), isTerminalControl) {
		t.Errorf("%q acts on a terminal", b.String())
	}
	var again string
	if err := json.Unmarshal(b.Bytes(), &again); err != nil || again != text {
		t.Errorf("read again as %q, %v", again, err)
	}
}

func TestCompletionComesThroughUnchanged(t *testing.T) {
	for _, args := range [][]string{{"completion", "bash"}, {"completion", "zsh"}, {"completion", "fish"}, {"__complete", "che"}} {
		var out, errs, direct bytes.Buffer
		if status := run(args, &out, &errs); status != 0 {
			t.Fatal(args, status)
		}
		root := newRootCmd(testBuild)
		root.SetArgs(args)
		root.SetOut(&direct)
		root.SetErr(io.Discard)
		if err := root.Execute(); err != nil || out.String() != direct.String() || out.Len() == 0 {
			t.Errorf("%q was changed (%v)", args, err)
		}
	}
}

// Every command writes its output and its errors through a screen.
func TestEveryCommandEscapesItsOutput(t *testing.T) {
	const name = "evil\x1b[2J\u202e"
	for _, args := range [][]string{{name}, {"config", "check", name}, {"checks", "types", name}, {"drain", name}, {"help", name}} {
		var out, errs bytes.Buffer
		run(args, &out, &errs)
		if all := out.String() + errs.String(); strings.ContainsFunc(all, isTerminalControl) || !strings.Contains(all, `evil\`) {
			t.Errorf("%q wrote %q", args, all)
		}
	}
}

// No input, however it is split into writes, produces a terminal control character.
func FuzzHarmless(f *testing.F) {
	f.Add([]byte("\x1b[2Jgone \xe2\x80\xae turned"), 3)
	f.Add([]byte("\xe2\x80"), 1)
	f.Fuzz(func(t *testing.T, b []byte, at int) {
		var out strings.Builder
		h := newScreen(&out)
		at = min(max(at, 0), len(b))
		for _, part := range [][]byte{b[:at], b[at:]} {
			if _, err := h.Write(part); err != nil {
				t.Fatal(err)
			}
		}
		if err := h.flush(); err != nil || !utf8.ValidString(out.String()) || strings.ContainsFunc(out.String(), isTerminalControl) {
			t.Fatalf("%q became %q", b, out.String())
		}
	})
}
