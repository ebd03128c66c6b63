package rollout

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

func TestLinksOfTheDaemonAreNotFollowed(t *testing.T) {
	state := t.TempDir()
	etc := t.TempDir()
	outside := t.TempDir()
	write(t, outside+"/other", "other")
	write(t, state+"/node.key", "identity")
	for link, target := range map[string]string{
		state + "/absolute": outside + "/other", state + "/inside": "node.key", state + "/dangling": outside + "/new",
		state + "/dir": outside, etc + "/state": state, etc + "/key": state + "/absolute",
	} {
		must(t, os.Symlink(target, link))
	}
	d := disk{daemonDirs: []string{state}}
	for _, path := range []string{
		state + "/absolute", state + "/inside", state + "/dangling", state + "/dir/other", state + "/dir/new/file",
		etc + "/state/absolute", etc + "/key",
	} {
		_, _, readErr := d.read(path)
		for _, err := range []error{readErr, d.put(file{Path: path, Content: []byte("key")}), d.remove(path), d.refuseLinks(path)} {
			if !errors.Is(err, errLink) {
				t.Errorf("%s: %v", path, err)
			}
		}
	}
	entries, err := os.ReadDir(outside)
	if err != nil || len(entries) != 1 || readText(t, outside+"/other") != "other" || readText(t, state+"/node.key") != "identity" {
		t.Errorf("another file was written: %v, %v", entries, err)
	}
}

func TestLinksOfTheOperatorAreKept(t *testing.T) {
	etc, target := t.TempDir(), t.TempDir()
	write(t, target+"/rhid.yaml", "old")
	must(t, os.Chmod(target+"/rhid.yaml", 0o604))
	must(t, os.Symlink(target, etc+"/current"))
	must(t, os.Symlink("current/rhid.yaml", etc+"/rhid.yaml"))
	must(t, disk{}.put(file{Path: etc + "/rhid.yaml", Content: []byte("new")}))
	content, info, err := disk{}.read(target + "/rhid.yaml")
	if err != nil || string(content) != "new" || info.Mode().Perm() != 0o604 {
		t.Errorf("%q, %v, %v", content, info, err)
	}
	must(t, os.Symlink("loop", etc+"/loop"))
	if _, _, err := (disk{}).read(etc + "/loop"); !errors.Is(err, syscall.ELOOP) {
		t.Errorf("a loop of links: %v", err)
	}
}

func TestPipeDoesNotBlockTheAgent(t *testing.T) {
	path := t.TempDir() + "/gossip.keys"
	must(t, syscall.Mkfifo(path, 0o600))
	_, _, err := disk{}.read(path)
	wantError(t, err, "not a regular file")
}

func TestStateIsKeptOnlyWhereOthersCannotWrite(t *testing.T) {
	dir := t.TempDir()
	write(t, dir+"/rhid.yaml", "old")
	must(t, os.Symlink(t.TempDir(), dir+"/link"))
	must(t, os.Mkdir(dir+"/open", 0o700))
	must(t, os.Chmod(dir+"/open", 0o770))
	for _, state := range []string{dir + "/link", dir + "/open"} {
		n := installation{archive: state}
		wantError(t, n.write(file{Path: dir + "/rhid.yaml", Content: []byte("new")}), "only root can write")
		wantError(t, history(state).add(storedRevision{}), "only root can write")
	}
}
