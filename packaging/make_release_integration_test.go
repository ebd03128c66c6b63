//go:build integration

package packaging

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"rhid/internal/test/doclinks"
	"rhid/internal/test/hostlab"
	"rhid/internal/test/testfile"
)

// TestSignedRelease releases the last commit with a throwaway key and without one, and verifies the files as the manual says.
func TestSignedRelease(t *testing.T) {
	clone, _ := cloneLastCommit(t)
	dist := filepath.Join(clone, "dist")
	fingerprint := newSigningKey(t)
	release := []string{"-C", clone, "release", "BIN=bin", "DIST=dist", "ARCHES=" + runtime.GOARCH}

	wantFailure(t, "gpg cannot sign with RHID_SIGNING_KEY", "make", append(release, "RHID_SIGNING_KEY=nobody@example.org")...)
	if _, err := os.Stat(dist); err == nil {
		t.Error("a release with an unknown key wrote dist/")
	}

	hostlab.Output(t, "make", append(release, "RHID_SIGNING_KEY="+fingerprint, "RHID_MAINTAINER=Ann O'Nym <ann@example.org>")...)
	signed := filepath.Join(t.TempDir(), "signed")
	hostlab.Output(t, "cp", "-r", dist, signed)
	testfile.Write(t, filepath.Join(signed, "rhid-key.asc"), hostlab.Output(t, "gpg", "--armor", "--export", fingerprint), 0o644)
	verify := "cd $0\n" + textBlock(t, "docs/how-to/installing.md", "gpgv")
	t.Log(hostlab.Output(t, "sh", "-ec", verify, signed))
	if got := hostlab.Output(t, "dpkg-deb", "-f", testfile.Only(t, signed+"/*.deb"), "Maintainer"); got != "Ann O'Nym <ann@example.org>\n" {
		t.Errorf("the maintainer is %s", got)
	}

	for pattern, want := range map[string]string{
		"*.deb": "FAILED", "*.rpm": "FAILED", "*.tar.gz": "FAILED", "*.cdx.json": "FAILED", "*.openvex.json": "FAILED",
		"*.notices.txt": "FAILED", "SHA256SUMS": "BAD signature",
	} {
		t.Run("a changed "+pattern+" is refused", func(t *testing.T) {
			changed := filepath.Join(t.TempDir(), "changed")
			hostlab.Output(t, "cp", "-r", signed, changed)
			changeOneByte(t, testfile.Only(t, filepath.Join(changed, pattern)))
			wantFailure(t, want, "sh", "-ec", verify, changed)
		})
	}
	t.Run("rpm verifies its package", func(t *testing.T) { checkRPMSignature(t, signed) })
	t.Run("debsig-verify verifies its package", func(t *testing.T) { checkDebSignature(t, signed, fingerprint) })
	t.Run("without a key only the signatures differ", func(t *testing.T) {
		hostlab.Output(t, "make", append(release, "RHID_SIGNING_KEY=", "RHID_MAINTAINER=Ann O'Nym <ann@example.org>")...)
		if _, err := os.Stat(filepath.Join(dist, "SHA256SUMS.asc")); err == nil {
			t.Error("the signature of the earlier release is left")
		}
		compare := "cd $0; sha256sum --check SHA256SUMS; sha256sum *.tar.gz *.json *.txt\n" +
			"ar p *.deb debian-binary control.tar.gz data.tar.gz | sha256sum; rpm -qp --nosignature --queryformat '%{SHA256HEADER}' *.rpm"
		if got, want := hostlab.Output(t, "sh", "-ec", compare, dist), hostlab.Output(t, "sh", "-ec", compare, signed); got != want {
			t.Errorf("unsigned:\n%s\nsigned:\n%s", got, want)
		}
	})
}

// newSigningKey makes a keyring for the rest of the test, and returns the fingerprint of its only key.
func newSigningKey(t *testing.T) string {
	t.Helper()
	t.Setenv("GNUPGHOME", t.TempDir())
	hostlab.Output(t, "chmod", "700", os.Getenv("GNUPGHOME"))
	t.Cleanup(func() { hostlab.Output(t, "gpgconf", "--kill", "all") }) // It ends only the agent of this keyring.
	hostlab.Output(t, "gpg", "--batch", "--passphrase", "", "--quick-generate-key", "Test <test@example.org>", "rsa3072", "sign", "never")
	return regexp.MustCompile(`\b[0-9A-F]{40}\b`).FindString(hostlab.Output(t, "gpg", "--list-secret-keys", "--with-colons"))
}

// textBlock returns the code block of a page that contains word.
func textBlock(t *testing.T, page, word string) string {
	t.Helper()
	for _, block := range doclinks.Fences.FindAllString(testfile.Read(t, "..", page), -1) {
		if strings.Contains(block, word) {
			return strings.TrimSuffix(strings.TrimPrefix(block, "```text\n"), "```")
		}
	}
	t.Fatalf("%s has no block with %q", page, word)
	return ""
}

func changeOneByte(t *testing.T, path string) {
	t.Helper()
	content := []byte(testfile.Read(t, "", path))
	content[len(content)/2] ^= 1
	testfile.Write(t, path, string(content), 0o644)
}

func checkRPMSignature(t *testing.T, release string) {
	root := t.TempDir()
	rpm := filepath.Join(root, "rhid.rpm")
	hostlab.Output(t, "cp", testfile.Only(t, release+"/*.rpm"), rpm)
	check := []string{"--root", root, "--checksig", rpm}
	wantFailure(t, "SIGNATURES NOT OK", "rpm", check...)
	hostlab.Output(t, "rpm", "--root", root, "--import", filepath.Join(release, "rhid-key.asc"))
	if got := hostlab.Output(t, "rpm", check...); !strings.Contains(got, "digests signatures OK") {
		t.Errorf("rpm says %s", got)
	}
	hostlab.Output(t, "rpm", "--root", root, "--install", "--nodeps", "--noscripts", rpm)
	changeOneByte(t, rpm)
	wantFailure(t, "NOT OK", "rpm", check...)
}

func checkDebSignature(t *testing.T, release, fingerprint string) {
	const policy = `<?xml version="1.0"?>
<Policy xmlns="https://www.debian.org/debsig/1.0/">
  <Origin Name="rhid" id="%[1]s"/>
  <Selection><Required Type="origin" File="rhid-key.gpg" id="%[1]s"/></Selection>
  <Verification><Required Type="origin" File="rhid-key.gpg" id="%[1]s"/></Verification>
</Policy>
`
	dir := t.TempDir()
	deb := filepath.Join(dir, "rhid.deb")
	hostlab.Output(t, "cp", testfile.Only(t, release+"/*.deb"), deb)
	hostlab.Output(t, "install", "-D", "-t", filepath.Join(dir, fingerprint), filepath.Join(release, "rhid-key.gpg"))
	testfile.Write(t, filepath.Join(dir, fingerprint, "rhid.pol"), fmt.Sprintf(policy, fingerprint), 0o644)
	check := []string{"--policies-dir", dir, "--keyrings-dir", dir, deb}
	hostlab.Output(t, "debsig-verify", check...)
	hostlab.Output(t, "dpkg-deb", "--extract", deb, t.TempDir())
	changeOneByte(t, deb)
	wantFailure(t, "Failed verification", "debsig-verify", check...)
}

// TestMakeVuln runs the real govulncheck with a database of the test's own.
func TestMakeVuln(t *testing.T) {
	known := []advisory{
		{id: "GO-2026-4736", module: "github.com/osrg/gobgp/v3"},
		{id: "GO-2026-5932", module: "golang.org/x/crypto", pkg: "golang.org/x/crypto/openpgp"},
	}
	out := hostlab.Output(t, "make", "-C", "..", "vuln", "VULNFLAGS=-db file://"+writeDatabase(t, known))
	for _, a := range known {
		if want := a.id + " in " + a.module + ": not affected"; !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}

	// A scan of packages is much faster than one of functions.
	others := append([]advisory{
		{id: "GO-9999-0001", module: "github.com/miekg/dns", pkg: "github.com/miekg/dns"},
		{id: "GO-9999-0002", module: "golang.org/x/crypto", pkg: "golang.org/x/crypto/ssh"},
	}, known...)
	wantFailure(t, "no statement covers GO-9999-0001, GO-9999-0002:",
		"make", "-C", "..", "vuln", "VULNFLAGS=-scan package -db file://"+writeDatabase(t, others))
	wantFailure(t, "no scanned modules", "make", "-C", "..", "vuln", "VULNFLAGS=-scan package -db file://"+t.TempDir()+"/missing")
}

// advisory covers all versions of a package, or of a whole module if pkg is empty.
type advisory struct{ id, module, pkg string }

// writeDatabase writes one OSV file for each advisory. govulncheck indexes such a directory itself.
func writeDatabase(t *testing.T, advisories []advisory) string {
	t.Helper()
	const entry = `{"id": %q, "modified": "2026-01-01T00:00:00Z", "affected": [{"package": {"name": %q, "ecosystem": "Go"},
		"ranges": [{"type": "SEMVER", "events": [{"introduced": "0"}]}], "ecosystem_specific": {"imports": [%s]}}]}`
	dir := t.TempDir()
	for _, a := range advisories {
		imports := ""
		if a.pkg != "" {
			imports = fmt.Sprintf(`{"path": %q}`, a.pkg)
		}
		testfile.Write(t, filepath.Join(dir, a.id+".json"), fmt.Sprintf(entry, a.id, a.module, imports), 0o644)
	}
	return dir
}
