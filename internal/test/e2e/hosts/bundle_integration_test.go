//go:build integration

package hosts

import (
	"encoding/base64"
	"encoding/hex"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

func serveEcho(t *testing.T, n *lab.Node) {
	t.Helper()
	listener, err := n.Listen("127.0.0.1:7")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go func() {
				defer conn.Close()
				_, _ = io.Copy(conn, conn)
			}()
		}
	}()
}

func TestBundleHasNoSecret(t *testing.T) {
	t.Parallel()
	config, err := os.ReadFile("testdata/secrets.yaml")
	if err != nil {
		t.Fatal(err)
	}
	p := prepare(t, "", "")
	n := p.lb1
	n.WriteFile(configFile, string(config))
	shell(n, `mkdir -p /tmp/secrets /var/lib/rhid; cd /tmp
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=lb1 -keyout key.pem -out cert.pem`)
	for _, file := range regexp.MustCompile(`/tmp/secrets/(\w+)`).FindAllStringSubmatch(string(config), -1) {
		shell(n, "umask 077; echo SECRET-in-the-file-"+file[1]+" | iconv -t UTF-16 >"+file[0])
	}
	serveEcho(t, n)
	n.StartRhid(configFile, "--node", "lb1")
	p.WaitFor("results that quote secrets", patience, func() bool {
		out, _ := n.Run("rhid", "events", "-o", "json")
		quoted := strings.Contains(out, "(warning): ********") && strings.Contains(out, "SECRET-in-the-file-bearer")
		return quoted && slices.ContainsFunc(p.MustStatus(n).Alarms, func(a control.Alarm) bool {
			return a.Code == control.AlarmNotify
		})
	})

	out, _ := output(n, "rhid doctor --bundle /tmp/bundle.tar.gz")
	content, _ := output(n, "tar --extract --verbose --to-stdout --file /tmp/bundle.tar.gz")
	for _, want := range []string{"version.txt", "rhid.yaml", "status.json", "journal.json", "default via 10.1.0.254", "lookup main"} {
		if !strings.Contains(content, want) {
			t.Errorf("the bundle lacks %q:\n%s", want, out)
		}
	}
	gossipKey := strings.Fields(n.Must("cat", "/tmp/gossip.key"))
	secrets := []string{
		"SECRET", hex.EncodeToString([]byte("SECRET")), base64.StdEncoding.EncodeToString([]byte("SECRET")),
		gossipKey[len(gossipKey)-1], strings.Split(n.Must("cat", "/tmp/key.pem"), "\n")[2],
	}
	for line := range strings.Lines(content) {
		if slices.ContainsFunc(secrets, func(secret string) bool { return strings.Contains(line, secret) }) {
			t.Errorf("the bundle has a secret: %s", line)
		}
	}
	if mode := n.Must("stat", "-c", "%a", "/tmp/bundle.tar.gz"); strings.TrimSpace(mode) != "600" {
		t.Errorf("the bundle has mode %s", mode)
	}
	if out, ok := output(n, "rhid doctor --bundle /tmp/bundle.tar.gz"); ok || !strings.Contains(out, "name a new file") {
		t.Errorf("an existing file was not refused: %s", out)
	}
}
