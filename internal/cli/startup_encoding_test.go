package cli

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// An upgrade may leave a node with files that the previous release read as GBK.
func TestStartOutlivesFilesInGBK(t *testing.T) {
	const gbk = "\xb1\xb1\xbe\xa9"
	for name, tt := range map[string]struct{ added, wantError string }{
		"a comment":  {"# " + gbk, ""},
		"a value":    {"sites: [{name: a, description: " + gbk + "}]", "rhid.yaml:8:1: the text is not UTF-8"},
		"a template": {"notify: [{name: a, webhook: {url: 'http://127.0.0.1/', template_file: DIR/gbk}}]", ""},
		"a secret":   {"notify: [{name: a, webhook: {url: 'http://127.0.0.1/', format: feishu, secret_file: DIR/gbk}}]", ""},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			storeLastGood(t, dir)
			opts := startupOptions(dir)
			text := startupText(dir, "", "") + strings.ReplaceAll(tt.added, "DIR", dir) + "\n"
			for path, content := range map[string]string{opts.File: text, filepath.Join(dir, "gbk"): gbk} {
				if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if err := loadStartupConfig(opts, io.Discard); err != nil || len(opts.Config.Services) != 1 {
				t.Fatalf("the node does not start with its service: %v", err)
			}
			if err := opts.FileError; (err == nil) != (tt.wantError == "") || (err != nil && !strings.Contains(err.Error(), tt.wantError)) {
				t.Errorf("the file's error is %v, want %q", err, tt.wantError)
			}
			var out strings.Builder
			run([]string{"config", "check", opts.File}, &out, &out)
			if isRefused := strings.Contains(out.String(), "save the file as UTF-8"); isRefused != (name != "a comment") {
				t.Errorf("config check prints %s", &out)
			}
		})
	}
}
