package web

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const manualDir = "../../../docs/"

func readText(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// glossary returns the Chinese word for each English term.
func glossary(t *testing.T) map[string]string {
	t.Helper()
	words := map[string]string{}
	definition := regexp.MustCompile(`(?m)^\| \*\*(.+?)\*\* \| (.+?) \| .+\. \|$`)
	for _, row := range definition.FindAllStringSubmatch(readText(t, manualDir+"reference/glossary.md"), -1) {
		words[row[1]] = row[2]
	}
	return words
}

// definedWords returns the terms of the glossary, and the words in code style that begin the rows of its tables.
func definedWords(t *testing.T) map[string]bool {
	t.Helper()
	defined := map[string]bool{}
	for term := range glossary(t) {
		defined[term] = true
	}
	quoted := regexp.MustCompile("`([^`]+)`")
	for _, firstCell := range regexp.MustCompile(`(?m)^\|[^|]+\|`).FindAllString(readText(t, manualDir+"reference/glossary.md"), -1) {
		for _, word := range quoted.FindAllStringSubmatch(firstCell, -1) {
			defined[word[1]] = true
		}
	}
	return defined
}

// productFiles parses the files that match a pattern below the root of the repository, except for tests.
func productFiles(t *testing.T, pattern string) (files []*ast.File) {
	t.Helper()
	paths, err := filepath.Glob(manualDir + "../" + pattern)
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}

// stringsIn returns the string literals below a node that are not empty.
func stringsIn(root ast.Node) (all []string) {
	for n := range ast.Preorder(root) {
		if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			if text, err := strconv.Unquote(literal.Value); err == nil && text != "" {
				all = append(all, text)
			}
		}
	}
	return all
}

// enumeratedWords returns the values of the constants and lists that name states, roles, actions and reasons.
func enumeratedWords(file *ast.File) (words []string) {
	enumeration := regexp.MustCompile(`(Role|State|Verdict|Action|Agreement|Handover|Liveness|services\.Code)$`)
	lists := []string{"verdictNames", "fitnessNames", "placeNames"}
	for n := range ast.Preorder(file) {
		spec, ok := n.(*ast.ValueSpec)
		if !ok {
			continue
		}
		isEnumerated := spec.Type != nil && enumeration.MatchString(file.Name.Name+"."+types.ExprString(spec.Type))
		if isEnumerated || slices.Contains(lists, spec.Names[0].Name) {
			words = append(words, stringsIn(spec)...)
		}
	}
	return words
}

func TestGlossaryHasEveryStateRoleAndAction(t *testing.T) {
	defined := definedWords(t)
	for _, pattern := range []string{
		"internal/api/control/*.go", "internal/cli/*.go", "internal/monitoring/report/*.go", "internal/dns/policy/*.go", "services/*.go",
		"announce/announce.go", "checks/proxy_server.go", "cluster/state_clients.go", "cluster/state_paths.go",
		"cluster/internal/membership/peer.go",
	} {
		var words []string
		for _, file := range productFiles(t, pattern) {
			words = append(words, enumeratedWords(file)...)
		}
		if len(words) == 0 {
			t.Errorf("%s no longer declares a state, role or action; correct this test's list", pattern)
		}
		for _, word := range words {
			if !defined[word] {
				t.Errorf("the glossary lacks %q, which %s declares", word, pattern)
			}
		}
	}
}

func TestGlossaryHasEveryStateOfThePage(t *testing.T) {
	defined := definedWords(t)
	english := loadCatalogue("en")
	for key := range loadCatalogue("zh") {
		kind, word, _ := strings.Cut(key, ".")
		word = cmp.Or(english[key], word)
		if slices.Contains([]string{"state", "role", "service"}, kind) && key != "state.none" && !defined[word] {
			t.Errorf("the glossary lacks %q, which the status page shows for %s", word, key)
		}
	}
}

func TestGlossaryHasEveryColumn(t *testing.T) {
	defined := definedWords(t)
	ordinary := strings.Fields(`ADDRESS ALL ANSWER ANSWERS ASN BEGAN CAUSE CHECK CLIENT CONNECTIONS DEFAULT DETAIL FOR FROM IN ISP KEY KIND
		LINK MEANING MOVED NAME NOTE OUTAGE OUTAGES PERCENT PERIOD PREFIX PROBES PUBLIC-KEY RANGE RESULT REVISION RTT SERVER SERVICES SINCE
		STATE TARGET THE TO TYPE VALUE VERSION WEIGHT WHAT-IT-DOES WHEN WHO WHY`)
	header := regexp.MustCompile(`^\s*[A-Z][A-Z/-]+(\s+[A-Z][A-Z/-]+)+$`)
	var columns []string
	for _, file := range slices.Concat(productFiles(t, "internal/cli/*.go"), productFiles(t, "internal/cli/*/*.go")) {
		for _, text := range stringsIn(file) {
			if header.MatchString(text) {
				columns = append(columns, strings.Fields(text)...)
			}
		}
	}
	if !slices.Contains(columns, "SERVICE") {
		t.Fatal("the test no longer finds the headers of the commands' tables")
	}
	for _, column := range columns {
		if !defined[column] && !defined[strings.ToLower(column)] && !slices.Contains(ordinary, column) {
			t.Errorf("the glossary lacks the column %s", column)
		}
	}
}

func TestPageLabelsAreTheGlossarysWords(t *testing.T) {
	words := glossary(t)
	chinese := loadCatalogue("zh")
	for key, term := range map[string]string{
		"page.service": "service", "page.node": "node", "page.site": "site", "page.alarms": "alarm", "page.fitness": "role",
		"page.overrides": "operator override", "page.legend-place": "takeover order", "state.backup": "backup route",
		"role.active": "active node", "role.standby": "standby", "role.held down": "hold-down",
		"service.up": "up", "service.degraded": "degraded", "service.down": "down", "service.unverified": "unverified",
		"override.drain": "drain", "override.drill": "drill", "override.failback": "fail-back", "override.freeze": "freeze",
		"override.pin": "pin", "override.shift": "shift",
	} {
		if chinese[key] != words[term] {
			t.Errorf("zh.json has %q for %s, but the glossary has %q for %s", chinese[key], key, words[term], term)
		}
	}
}

// TestChineseHasOneWordForEachTerm reads the status page's messages and the Chinese manual, which includes every alarm's text.
func TestChineseHasOneWordForEachTerm(t *testing.T) {
	words := glossary(t)
	synonyms := map[string]string{
		"业务": "service", "主用": "active node", "备机": "standby", "无备用节点": "standby", "根因告警": "leading alarm",
		"观察期": "hold-down", "接替节点": "successor", "接任节点": "successor", "运维指令": "operator override", "位次": "rank",
		"故障转移": "failover", "接管顺序": "takeover order", "流量迁移": "shift",
	}
	introduction := regexp.MustCompile(`\*\*(\p{Han}+)\*\*(?:\]\([^)]+\))?（([a-z /-]+)）`) // such as **节点**（node）
	manual, err := filepath.Glob(manualDir + "*/*.zh.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range append(manual, manualDir+"../README.zh.md", "messages/zh.json") {
		text := strings.ReplaceAll(readText(t, file), "其他业务", "") // other workloads are not rhid's services
		for synonym, term := range synonyms {
			if strings.Contains(text, synonym) {
				t.Errorf("%s says %s, but the glossary has %q for %s", file, synonym, words[term], term)
			}
		}
		for _, pair := range introduction.FindAllStringSubmatch(text, -1) {
			if words[pair[2]] != pair[1] {
				t.Errorf("%s says %s, but the glossary has %q for %s", file, pair[1], words[pair[2]], pair[2])
			}
		}
	}
}
