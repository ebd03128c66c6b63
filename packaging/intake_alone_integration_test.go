//go:build integration

package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"rhid/internal/test/hostlab"
	"rhid/internal/test/testfile"
)

// TestPackageIntake makes the checks that a company makes before it admits a package to its repository.
func TestPackageIntake(t *testing.T) {
	dist := hostlab.BuildPackages(t, "package")
	deb := testfile.Only(t, filepath.Join(dist, "*.deb"))
	rpm := testfile.Only(t, filepath.Join(dist, "*.rpm"))

	t.Run("lintian accepts the deb", func(t *testing.T) {
		t.Log(hostlab.Output(t, "lintian", "--no-cfg", "--allow-root", "--display-info", "--fail-on", "error,warning,info", deb))
	})
	t.Run("rpmlint accepts the rpm", func(t *testing.T) {
		// rpmlint unpacks the package with cpio, which would write an absolute path into this machine's root.
		names := hostlab.Output(t, "sh", "-c", `rpm2cpio "$0" | cpio --list --quiet`, rpm)
		if absolute := regexp.MustCompile(`(?m)^/.*`).FindString(names); absolute != "" {
			t.Fatalf("the payload has the absolute path %s", absolute)
		}
		t.Log(hostlab.Output(t, "rpmlint", "--strict", "--config", "nfpm/rpmlint.toml", rpm))
	})
	t.Run("rpm is refused in an empty root", func(t *testing.T) {
		root := t.TempDir()
		wantFailure(t, "/usr/sbin/groupadd is needed by rhid", "rpm", "--root", root, "--install", rpm)
		if _, err := os.Stat(filepath.Join(root, "usr/bin/rhid")); err == nil {
			t.Error("rpm unpacked the package")
		}
	})
	t.Run("rpm needs only what it requires", func(t *testing.T) { installWithRequirements(t, rpm) })
	t.Run("rpm marks its documentation", func(t *testing.T) {
		marked := hostlab.Output(t, "rpm", "-qp", "--docfiles", rpm)
		for name := range rpmContents(t, rpm) {
			isDocumentation := strings.HasPrefix(name, "/usr/share/doc/") || strings.HasPrefix(name, "/usr/share/man/")
			if strings.Contains(marked, name+"\n") != isDocumentation {
				t.Errorf("%s: want it marked as documentation: %t", name, isDocumentation)
			}
		}
	})
	t.Run("no key or password is shipped", func(t *testing.T) {
		root := t.TempDir()
		hostlab.Output(t, "dpkg-deb", "-x", deb, filepath.Join(root, "deb"))
		hostlab.Output(t, "rpm", "--root", filepath.Join(root, "rpm"), "--dbpath", "/db", "--install", "--nodeps", "--noscripts", rpm)
		hostlab.Output(t, "env", "BIN="+filepath.Join(dist, "../bin"), "PREFIX=/archive/usr", "DESTDIR="+root, "./install.sh")
		checkNoSecrets(t, root, "deb", "rpm/usr", "rpm/etc", "archive")
	})
}

// installWithRequirements runs all four scripts in a root that has nothing but the package's requirements.
func installWithRequirements(t *testing.T, rpm string) {
	root := t.TempDir()
	// rpm only warns if a script fails after the files have changed, so any output is a failure.
	rpmInRoot := func(args ...string) {
		t.Helper()
		out := hostlab.Output(t, "rpm", append([]string{"--root", root}, args...)...)
		if out = regexp.MustCompile(`(?m)^rpm: .*\n`).ReplaceAllString(out, ""); out != "" { // Debian's rpm advises against itself.
			t.Errorf("rpm %s printed:\n%s", args[0], out)
		}
	}
	// The base comes second, so rpm must find the right order from the requirements.
	rpmInRoot("--install", rpm, hostlab.BaseRPM(t, rpm))
	hostlab.Output(t, "chroot", root, "/usr/bin/getent", "passwd", "rhid", "rhid-check", "rhid-dns")
	hostlab.Output(t, "chroot", root, "/usr/bin/rhid", "config", "check", "/etc/rhid/rhid.yaml.example")

	// Only an upgrade from 0.3 makes the script call rm and rmdir.
	dropIns := filepath.Join(root, "etc/systemd/system/rhid.service.d")
	hostlab.Output(t, "mkdir", "-p", dropIns)
	hostlab.Output(t, "ln", "-s", "/usr/lib/rhid/before-253.conf", dropIns)
	rpmInRoot("--reinstall", rpm)
	rpmInRoot("--erase", "rhid")
	for _, dir := range []string{"etc/systemd/system/rhid.service.d", "usr/lib/rhid", "usr/libexec/rhid", "usr/share/doc/rhid"} {
		if _, err := os.Lstat(filepath.Join(root, dir)); err == nil {
			t.Errorf("/%s is left after the removal", dir)
		}
	}
}

// checkNoSecrets looks for files of secrets, for the secrets of the labs, and for passwords in configurations.
// A placeholder such as <password> is not a password.
func checkNoSecrets(t *testing.T, root string, dirs ...string) {
	t.Helper()
	secretFile := regexp.MustCompile(`\.(keys?|pw|password|secret|token|pem)$`)
	configuration := regexp.MustCompile(`\.(ya?ml|conf|cfg|example)$`)
	password := regexp.MustCompile(`(?m)^[^#\n]*(\b(password|secret|token): +"?\w.*|\bpassword "?[\w-]+"?;?$)`)
	secrets := []string{"PRIVATE KEY-----"}
	for _, name := range testfile.List(t, "..", "lab") {
		if secretFile.MatchString(name) {
			secrets = append(secrets, strings.Fields(testfile.Read(t, "..", name))...)
		}
	}
	for _, name := range testfile.List(t, root, dirs...) {
		if secretFile.MatchString(name) {
			t.Errorf("%s is shipped", name)
		}
		content := testfile.Read(t, root, name)
		for _, secret := range secrets {
			if strings.Contains(content, secret) {
				t.Errorf("%s contains %q", name, secret)
			}
		}
		if configuration.MatchString(name) && password.MatchString(content) {
			t.Errorf("%s contains %q", name, password.FindString(content))
		}
	}
}

// wantFailure runs a command that must fail, and print want.
func wantFailure(t *testing.T, want, name string, args ...string) {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), want) {
		t.Errorf("%s %s: want a failure with %q, got %v\n%s", name, strings.Join(args, " "), want, err, out)
	}
}
