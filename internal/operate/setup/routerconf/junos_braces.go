package routerconf

import (
	"fmt"
	"regexp"
	"strings"
)

// junosMaxPath is far more than the length of any statement's path. It bounds the size of the converted file.
const junosMaxPath = 512

var (
	// junosStatement matches a line of the default form: a statement, its last mark, and perhaps a comment.
	junosStatement = regexp.MustCompile(`^(?:(?:inactive|protect|replace): )*` +
		`((?:"(?:[^"\\]|\\.)*"|[^"{};#])*?) *([{};])\s*(?:#.*|/\*.*\*/)?$`)
	// junosPrompt matches the line above a prompt, such as {master:0}.
	junosPrompt = regexp.MustCompile(`^\{[\w:-]+\}`)
)

// junosSetCommands converts Junos's default form, which has braces, into what "display set" prints. It returns one line
// for each that it is given, so that errors can name the line. Set commands stay as they are.
func junosSetCommands(lines []string) ([]string, error) {
	out := make([]string, len(lines))
	paths := []string{"set"} // of the blocks that are open
	inComment := false
	for i, line := range lines {
		line = strings.TrimSpace(line)
		if inComment || strings.HasPrefix(line, "/*") {
			inComment = !strings.Contains(line, "*/")
			continue
		}
		match := junosStatement.FindStringSubmatch(line)
		if match == nil || junosPrompt.MatchString(line) {
			out[i] = line
			continue
		}
		path := paths[len(paths)-1] + " " + match[1]
		switch mark := match[2]; {
		case mark == "}" && len(paths) == 1:
			return nil, fmt.Errorf("line %d closes a block that has no beginning; save all of show configuration again", i+1)
		case mark == "}":
			paths = paths[:len(paths)-1]
		case mark == "{" && len(path) > junosMaxPath:
			return nil, fmt.Errorf("line %d is nested more deeply than any configuration of Junos; save show configuration again", i+1)
		case mark == "{":
			paths = append(paths, path)
			out[i] = path
		default:
			out[i] = path
		}
	}
	if len(paths) > 1 || inComment {
		return nil, errCutOff
	}
	return out, nil
}
