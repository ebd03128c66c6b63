//go:build integration

package packaging

import (
	"debug/buildinfo"
	"debug/elf"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/test/doclinks"
	"rhid/internal/test/hostlab"
	"rhid/internal/test/testfile"
)

// common is what both packages hold besides the examples, with its mode.
func common() map[string]string {
	return map[string]string{
		"/usr/bin/rhid":                                  "-rwxr-xr-x",
		"/usr/bin/rhid-push-files":                       "-rwxr-xr-x",
		"/usr/share/man/man8/rhid-push-files.8.gz":       "-rw-r--r--",
		"/usr/lib/systemd/system/rhid.service":           "-rw-r--r--",
		"/usr/lib/systemd/system/rhid-exec.service":      "-rw-r--r--",
		"/usr/lib/systemd/system/rhid-dns.service":       "-rw-r--r--",
		"/usr/lib/systemd/system/rhid-exec.socket":       "-rw-r--r--",
		"/usr/lib/systemd/system/rhid-drill.service":     "-rw-r--r--",
		"/usr/lib/systemd/system/rhid-drill.timer":       "-rw-r--r--",
		"/usr/libexec/rhid/stop-post":                    "-rwxr-xr-x",
		"/usr/lib/rhid/exec-user.conf":                   "-rw-r--r--",
		"/usr/lib/sysusers.d/rhid.conf":                  "-rw-r--r--",
		"/usr/libexec/rhid/start-pre":                    "-rwxr-xr-x",
		"/usr/lib/rhid/sysctl.conf":                      "-rw-r--r--",
		"/etc/needrestart/conf.d/rhid.conf":              "-rw-r--r--",
		"/etc/rhid":                                      "drwxr-x---",
		"/etc/rhid/rhid.yaml.example":                    "-rw-r--r--",
		"/usr/share/doc/rhid/examples/one-node.yaml":     "-rw-r--r--",
		"/usr/share/bash-completion/completions/rhid":    "-rw-r--r--",
		"/usr/share/fish/vendor_completions.d/rhid.fish": "-rw-r--r--",
		"/usr/share/man/man8/rhid.8.gz":                  "-rw-r--r--",
		"/usr/share/doc/rhid/README.md":                  "-rw-r--r--",
		"/usr/share/doc/rhid/CHANGELOG.md":               "-rw-r--r--",
		"/usr/share/doc/rhid/README.zh.md":               "-rw-r--r--",
		"/usr/share/doc/rhid/CONTRIBUTING.md":            "-rw-r--r--",
		"/usr/share/doc/rhid/SECURITY.md":                "-rw-r--r--",
		"/usr/share/doc/rhid/LICENSE":                    "-rw-r--r--",
		"/usr/share/doc/rhid/THIRD_PARTY_NOTICES":        "-rw-r--r--",
	}
}

func TestPackages(t *testing.T) {
	dist := hostlab.BuildPackages(t, "packages")
	architectures := map[string]struct {
		rpmName string
		machine elf.Machine
	}{"amd64": {"x86_64", elf.EM_X86_64}, "arm64": {"aarch64", elf.EM_AARCH64}}
	deb := testfile.Only(t, filepath.Join(dist, "*_"+runtime.GOARCH+".deb"))
	rpm := testfile.Only(t, filepath.Join(dist, "*."+architectures[runtime.GOARCH].rpmName+".rpm"))

	for name, arch := range architectures {
		t.Run("binary is built for "+name, func(t *testing.T) {
			testfile.Only(t, filepath.Join(dist, "*."+arch.rpmName+".rpm"))
			root := t.TempDir()
			hostlab.Output(t, "dpkg-deb", "-x", testfile.Only(t, filepath.Join(dist, "*_"+name+".deb")), root)
			binary, err := elf.Open(filepath.Join(root, "usr/bin/rhid"))
			if err != nil {
				t.Fatal(err)
			}
			defer binary.Close()
			if binary.Machine != arch.machine {
				t.Errorf("machine is %s, want %s", binary.Machine, arch.machine)
			}
		})
	}
	t.Run("deb holds what it should", func(t *testing.T) {
		want := common()
		want["/usr/share/zsh/vendor-completions/_rhid"] = "-rw-r--r--"
		want["/usr/share/doc/rhid/copyright"] = "-rw-r--r--"
		want["/usr/share/doc/rhid/changelog.gz"] = "-rw-r--r--"
		want["/usr/share/lintian/overrides/rhid"] = "-rw-r--r--"
		checkContents(t, debContents(t, deb), want)
		if got := hostlab.Output(t, "dpkg-deb", "-f", deb, "Package", "Version"); got != "Package: rhid\nVersion: "+hostlab.TestVersion+"\n" {
			t.Errorf("control file says\n%s", got)
		}
	})
	t.Run("rpm holds what it should", func(t *testing.T) {
		want := common()
		want["/usr/share/zsh/site-functions/_rhid"] = "-rw-r--r--"
		want["/usr/share/licenses/rhid/LICENSE"] = "-rw-r--r--"
		want["/usr/share/licenses/rhid/THIRD_PARTY_NOTICES"] = "-rw-r--r--"
		checkContents(t, rpmContents(t, rpm), want)
		if got := hostlab.Output(t, "rpm", "-qp", "--qf", "%{NAME} %{VERSION}", rpm); got != "rhid "+hostlab.TestVersion {
			t.Errorf("header says %q", got)
		}
		for _, s := range []string{"preinstall", "postinstall", "preuninstall", "postuninstall"} {
			if !strings.Contains(hostlab.Output(t, "rpm", "-qp", "--scripts", rpm), s+" scriptlet") {
				t.Errorf("no %s script", s)
			}
		}
	})

	root := t.TempDir()
	hostlab.Output(t, "dpkg-deb", "-x", deb, root)
	t.Run("binary is static and knows its version", func(t *testing.T) {
		checkStatic(t, filepath.Join(root, "usr/bin/rhid"))
	})
	t.Run("completions are for rhid", func(t *testing.T) {
		for _, f := range []string{"bash-completion/completions/rhid", "zsh/vendor-completions/_rhid", "fish/vendor_completions.d/rhid.fish"} {
			b, err := os.ReadFile(filepath.Join(root, "usr/share", f))
			if err != nil || !strings.Contains(string(b), "__complete") {
				t.Errorf("%s is no completion script (%v)", f, err)
			}
		}
	})
	t.Run("example is a valid configuration", func(t *testing.T) {
		hostlab.Output(t, filepath.Join(root, "usr/bin/rhid"), "config", "check", filepath.Join(root, "etc/rhid/rhid.yaml.example"))
	})
	t.Run("links of the manual lead somewhere", func(t *testing.T) {
		docs := filepath.Join(root, "usr/share/doc/rhid")
		if broken := doclinks.Broken(t, docs, testfile.List(t, docs, ".")); broken != nil {
			t.Errorf("broken: %q", broken)
		}
	})
	t.Run("the whole manual is packaged", func(t *testing.T) {
		want := testfile.List(t, "..", "docs")
		got := testfile.List(t, filepath.Join(root, "usr/share/doc/rhid"), "docs")
		if d := cmp.Diff(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(got))); d != "" {
			t.Errorf("(-tree +package):\n%s", d)
		}
	})
	t.Run("notices name every linked module", func(t *testing.T) { checkNotices(t, root) })
	t.Run("systemd takes the unit", func(t *testing.T) { checkUnit(t, root) })
	t.Run("deb installs and goes", func(t *testing.T) { installAndPurge(t, deb) })
	t.Run("rpm installs and verifies", func(t *testing.T) { installRPM(t, rpm) })
	t.Run("hosts run under systemd", func(t *testing.T) { underSystemd(t, deb) })
	t.Run("systemctl reload reports the result", func(t *testing.T) { reloadUnderShippedUnit(t, deb) })
	t.Run("a shadow tries the script and sets no sysctl", func(t *testing.T) { shadowUnderShippedUnit(t, deb) })
	t.Run("a notify script's helper lives", func(t *testing.T) { notifyHelperUnderShippedUnit(t, deb) })
	t.Run("path probes work under the unit", func(t *testing.T) { pathProbesUnderShippedUnit(t, deb) })
	t.Run("DNS works under its unit", func(t *testing.T) { dnsUnderShippedUnit(t, deb) })
	t.Run("connections are kept under the unit", func(t *testing.T) { keepConnectionsUnderShippedUnit(t, deb) })
}

// checkContents compares a package's files with those wanted; of the examples and the
// manual there may be more.
func checkContents(t *testing.T, got, want map[string]string) {
	t.Helper()
	maps.DeleteFunc(got, func(name, mode string) bool {
		_, wanted := want[name]
		more := regexp.MustCompile("^/usr/share/doc/rhid/(examples|docs|maintainers|lab|packaging)/").MatchString(name)
		return !wanted && mode == "-rw-r--r--" && more
	})
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("contents (-want +got):\n%s", d)
	}
}

// debContents maps the names in a .deb to their modes, without the directories
// that belong to the system.
func debContents(t *testing.T, deb string) map[string]string {
	t.Helper()
	got := map[string]string{}
	for line := range strings.Lines(hostlab.Output(t, "dpkg-deb", "-c", deb)) {
		f := strings.Fields(line)
		name := strings.TrimSuffix(strings.TrimPrefix(f[5], "."), "/")
		if !strings.HasPrefix(f[0], "d") || name == "/etc/rhid" {
			got[name] = f[0]
		}
	}
	return got
}

func rpmContents(t *testing.T, rpm string) map[string]string {
	t.Helper()
	got := map[string]string{}
	for line := range strings.Lines(hostlab.Output(t, "rpm", "-qp", "--qf", `[%{FILEMODES:perms} %{FILENAMES}\n]`, rpm)) {
		f := strings.Fields(line)
		if !strings.HasPrefix(f[0], "d") || f[1] == "/etc/rhid" {
			got[f[1]] = f[0]
		}
	}
	return got
}

func checkStatic(t *testing.T, bin string) {
	t.Helper()
	f, err := elf.Open(bin)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, p := range f.Progs {
		if p.Type == elf.PT_INTERP {
			t.Error("the binary needs a dynamic loader")
		}
	}
	if out := hostlab.Output(t, bin, "version"); !strings.Contains(out, hostlab.TestVersion) {
		t.Errorf("rhid version says %q", out)
	}
}

// checkNotices compares the notices with the modules that the linker recorded in the binary.
func checkNotices(t *testing.T, root string) {
	t.Helper()
	info, err := buildinfo.ReadFile(filepath.Join(root, "usr/bin/rhid"))
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"Go standard library " + info.GoVersion}
	for _, module := range info.Deps {
		want = append(want, module.Path+" "+module.Version)
	}
	lines := strings.Split(testfile.Read(t, root, "usr/share/doc/rhid/THIRD_PARTY_NOTICES"), "\n")
	for _, title := range want {
		if !slices.Contains(lines, title) {
			t.Errorf("no notice for %s", title)
		}
	}
}

// checkUnit lets systemd read the unit as installed.
func checkUnit(t *testing.T, root string) {
	t.Helper()
	unit := filepath.Join(root, "usr/lib/systemd/system/rhid.service")
	b, err := os.ReadFile(unit)
	if err != nil {
		t.Fatal(err)
	}
	// verify wants the commands to be there, and takes no other root for them.
	local := regexp.MustCompile(`/usr/(bin|lib|libexec)/rhid\b`).ReplaceAllString(string(b), root+"$0")
	copied := filepath.Join(t.TempDir(), "rhid.service")
	testfile.Write(t, copied, local, 0o644)
	out, err := exec.Command("systemd-analyze", "verify", "--recursive-errors=no", "--man=no", copied).CombinedOutput()
	if err != nil || len(out) > 0 {
		t.Errorf("systemd-analyze verify: %v\n%s", err, out)
	}
}

// installAndPurge installs and purges the package in a mount namespace, on a
// throwaway layer over this machine's own root, and looks at each step.
func installAndPurge(t *testing.T, deb string) {
	t.Helper()
	out := hostlab.Output(t, "unshare", "--mount", "testdata/install.sh", deb)
	for _, want := range []string{
		"user: rhid /var/lib/rhid /usr/sbin/nologin",
		"config: root:rhid 750",
		"obsolete link: removed",
		"own file: kept",
		"own link: kept",
		"restart by the package: none",
		"after purge: no files",
	} {
		if !slices.Contains(strings.Split(out, "\n"), want) {
			t.Errorf("no line %q in\n%s", want, out)
		}
	}
}

// installRPM checks that rpm's record of the files agrees with what the scripts make of them.
func installRPM(t *testing.T, rpm string) {
	t.Helper()
	out := hostlab.Output(t, "unshare", "--mount", "testdata/install.sh", rpm)
	for _, tool := range []string{"useradd", "sysusers"} {
		for _, want := range []string{"verified", "restored to root:rhid 750", "user in group rhid"} {
			if !strings.Contains(out, tool+": "+want+"\n") {
				t.Errorf("no line %q for %s in\n%s", want, tool, out)
			}
		}
	}
}
