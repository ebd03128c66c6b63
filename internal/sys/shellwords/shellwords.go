// Package shellwords converts between a command line and its words.
package shellwords

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Split splits a command line as a POSIX shell does, without expanding anything.
// needsShell reports syntax that only a shell understands.
func Split(text string) (argv []string, needsShell bool) {
	var word strings.Builder
	var quote rune
	inWord := false
	escaped := false
	for _, r := range text + " " {
		switch {
		case escaped:
			if quote == '"' && !strings.ContainsRune("\"\\$`", r) {
				word.WriteByte('\\')
			}
			word.WriteRune(r)
			escaped = false
		case r == '\\' && quote != '\'':
			inWord = true
			escaped = true
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			needsShell = needsShell || (quote == '"' && strings.ContainsRune("$`", r))
			word.WriteRune(r)
		case r == '"' || r == '\'':
			inWord = true
			quote = r
		case unicode.In(r, unicode.White_Space, unicode.Cf):
			needsShell = needsShell || r == '\n'
			if inWord {
				argv = append(argv, word.String())
			}
			word.Reset()
			inWord = false
		default:
			needsShell = needsShell || strings.ContainsRune("|&;<>(){}$`*?[~#", r)
			word.WriteRune(r)
			inWord = true
		}
	}
	return argv, needsShell || inWord || StartsWithShellWord(argv)
}

// shellWords are the shell's reserved words, and its built-in commands that are not also programs.
const shellWords = "! [[ case for if until while . : alias bg break builtin cd command continue declare eval exec exit export fg getopts " +
	"hash jobs let local read readonly return set shift source times trap type ulimit umask unalias unset wait"

// StartsWithShellWord reports a built-in command or an assignment, which only a shell can run.
func StartsWithShellWord(argv []string) bool {
	return len(argv) > 0 && (strings.Contains(argv[0], "=") || slices.Contains(strings.Fields(shellWords), argv[0]))
}

var shellSafe = regexp.MustCompile(`^[A-Za-z0-9_./:@%+,-]+$`)

// Join is the inverse of Split.
func Join(argv []string) string {
	words := make([]string, len(argv))
	for i, word := range argv {
		words[i] = word
		if !shellSafe.MatchString(word) {
			words[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}
