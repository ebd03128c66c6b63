package web

import (
	"os"
	"path/filepath"
	"regexp"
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
