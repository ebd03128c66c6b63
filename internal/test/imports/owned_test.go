package imports

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A device, address, route or rule that package owned does not know would be taken for the operator's. Package nft
// enforces the same for the tables of nftables.
func TestCreatorsOfKernelObjectsUseTheList(t *testing.T) {
	creates := regexp.MustCompile(`\.(Link|Addr|Route|Rule)(Add|Append|Replace)\(|RTM_NEW\w+, unix\.NLM_F_CREATE`)
	creators := map[string]bool{}
	usesList := map[string]bool{}
	err := filepath.WalkDir(moduleRoot, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "/internal/test/") {
			return err
		}
		source, err := os.ReadFile(path)
		dir := filepath.Dir(path)
		usesList[dir] = usesList[dir] || strings.Contains(string(source), `"rhid/internal/sys/owned"`)
		if creates.Match(source) {
			creators[dir] = true
		}
		return err
	})
	if err != nil || len(creators) == 0 {
		t.Fatalf("found no package that creates anything: %v", err)
	}
	// The demo plays the operator: the daemons must take its links and routes for their hosts' own.
	delete(creators, filepath.Join(moduleRoot, "internal/cli/demo"))
	for dir := range creators {
		if !usesList[dir] {
			t.Errorf("%s creates objects in the kernel: list them in internal/sys/owned, and take their names from there", dir)
		}
	}
}
