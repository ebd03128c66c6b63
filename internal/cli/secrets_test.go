package cli

import (
	"bytes"
	"compress/gzip"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/config"
	"rhid/internal/config/strict"
	"rhid/internal/sys/secret"
)

// secretMark is the start of every secret in these tests, so that a quotation that was cut short has it too.
const secretMark = "MaRk"

// markedValue returns a value for a key of this kind, in which the secret is written as given.
func markedValue(t *testing.T, key strict.FieldInfo, written string) string {
	t.Helper()
	value, isKnown := map[secret.Kind]string{
		secret.Password:   `"%s"`,
		secret.Text:       `"%s"`,
		secret.Hex:        `"%s"`,
		secret.Command:    `[/bin/sh, -c, 'echo "$0"; exit 2', "%s"]`,
		secret.URL:        `"http://bot:%[1]s@RECEIVER/%[1]s?key=%[1]s"`,
		secret.Path:       `"/health?id=%s"`,
		secret.SQL:        `"select '%s'"`,
		secret.CardFields: `{"48": "%s"}`,
	}[key.Secret]
	if !isKnown {
		t.Fatalf("add a value of the kind %q", key.Secret)
	}
	if key.Secret == secret.Text && key.Type.Kind() == reflect.Map {
		value = `{A: "%s"}`
	}
	return fmt.Sprintf(value, written)
}

// furtherKeys returns what a check or a receiver needs besides one secret key, to be valid and to fail.
func furtherKeys(typ, key string) string {
	const echo = "address: ECHO, "
	keys := map[string]string{
		"http": "address: MIRROR, method: POST, expect_body: welcome", "https": echo + "method: POST",
		"tcp": echo + "expect: welcome", "udp": echo + "expect: welcome", "iso8583": echo + "encoding: ascii",
		"mysql": echo + "user: u", "postgres": echo + "user: u, tls: false", "ftp": echo + "user: u, tls: none",
		"ldap": echo + "bind_dn: cn=u, tls: none", "haproxy": echo + "backend: b, user: u",
		"haproxy-rate":  echo + "backend: b, user: u, may_raise: true",
		"radius.secret": echo + "request: status", "radius.password": echo + "user: u, secret: " + secretMark + "-shared-1",
		"exec.command": "warning_is: fail", "exec.env": `shell: true, command: ['echo "$A"; exit 2']`,
	}
	return keys[typ] + keys[typ+"."+key]
}

// markedSections returns services and receivers that have a secret in each key that can hold one: once written in the
// configuration, and once in a file. Each edition has other secrets.
func markedSections(t *testing.T, dir string, edition int) (text string, services, receivers int) {
	t.Helper()
	count := 0
	eachValue := func(section reflect.Type, visit func(key, value string)) {
		for _, key := range strict.Fields(section) {
			if !key.Secret.IsInline() {
				continue
			}
			count++
			content := fmt.Sprintf("%s-%d-%d-secret", secretMark, edition, count)
			if key.Secret == secret.Hex {
				content = hex.EncodeToString([]byte(content))
			}
			visit(key.Name, markedValue(t, key, content))
			visit(key.Name, markedValue(t, key, "${file:"+writeNamesFile(t, dir, fmt.Sprintf("secret-%d-%d", edition, count), content)+"}"))
		}
	}
	var b strings.Builder
	b.WriteString("services:\n")
	for _, typ := range config.Types() {
		eachValue(reflect.TypeOf(typ.New()).Elem(), func(key, value string) {
			services++
			fmt.Fprintf(&b, "  - {name: s%d, vips: [10.255.0.%[1]d/32], check: {type: %s, interval: 1s, timeout: 500ms, %s: %s, %s}}\n",
				services, typ.Name, key, value, furtherKeys(typ.Name, key))
		})
	}
	b.WriteString("notify:\n")
	for _, kind := range strict.Fields(reflect.TypeFor[config.Notify]()) {
		if kind.Type.Kind() == reflect.Pointer {
			eachValue(kind.Type.Elem(), func(key, value string) {
				receivers++
				fmt.Fprintf(&b, "  - {name: r%d, every: 1s, events: [daemon], %s: {%s: %s}}\n", receivers, kind.Name, key, value)
			})
		}
	}
	return b.String(), services, receivers
}

// serveQuotingTargets starts servers that repeat what they receive, and returns what fills in their addresses.
func serveQuotingTargets(t *testing.T) *strings.Replacer {
	t.Helper()
	mirror := func(status int) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(io.LimitReader(r.Body, 20))
			_, password, _ := r.BasicAuth()
			request, _ := httputil.DumpRequest(r, false)
			w.Header().Set("Content-Type", "text/plain")
			w.WriteHeader(status)
			fmt.Fprintf(w, "%s %s %s %s", r.Header.Get("A"), body, password, request)
		}))
		t.Cleanup(server.Close)
		return server.Listener.Addr().String()
	}
	echo, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { echo.Close() })
	go func() {
		for conn, err := echo.Accept(); err == nil; conn, err = echo.Accept() {
			go func() {
				defer conn.Close()
				_, _ = io.Copy(conn, conn)
			}()
		}
	}()
	return strings.NewReplacer(
		"ECHO", `"`+echo.Addr().String()+`"`, "MIRROR", `"`+mirror(http.StatusOK)+`"`, "RECEIVER", mirror(http.StatusNotFound))
}

func requireNoMark(t *testing.T, what, text string) {
	t.Helper()
	for line := range strings.Lines(text) {
		if strings.Contains(line, secretMark) || strings.Contains(line, hex.EncodeToString([]byte(secretMark))) {
			t.Errorf("%s has a secret: %.600s", what, line)
		}
	}
}

// requirePrivateMarks fails if a file below dir has a secret, and others than its owner may read it.
func requirePrivateMarks(t *testing.T, dir string) {
	t.Helper()
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil || !info.Mode().IsRegular() || info.Mode().Perm()&0o044 == 0 {
			return err
		}
		content, err := os.ReadFile(path)
		requireNoMark(t, path, string(content))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// awaitFailures returns once every health check has a result, and every receiver has failed.
func awaitFailures(t *testing.T, client *controlhttp.Client, receivers int) {
	t.Helper()
	for deadline := time.After(time.Minute); ; {
		status, err := client.Status(t.Context())
		failed := 0
		for _, alarm := range status.Alarms {
			if alarm.Code == control.AlarmNotify {
				failed++
			}
		}
		states, checksErr := client.Checks(t.Context(), "", "")
		states = slices.DeleteFunc(states, func(c control.CheckState) bool { return c.Last.Detail != "" })
		if err = errors.Join(err, checksErr); err == nil && failed == receivers && len(states) == 0 {
			return
		}
		select {
		case <-deadline:
			t.Fatalf("%d of %d receivers have failed (%v); these checks have no result: %v", failed, receivers, err, states)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func readBundle(t *testing.T, path string) string {
	t.Helper()
	packed, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	archive, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	content, err := io.ReadAll(archive)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

func TestNoOutputHasASecret(t *testing.T) {
	dir := t.TempDir()
	socket := filepath.Join(dir, "s")
	client := controlhttp.NewClient(socket)
	targets := serveQuotingTargets(t)
	head, _, _ := strings.Cut(startupText(dir, "", ""), "services:")
	sections, services, receivers := markedSections(t, dir, 1)
	file := writeNamesFile(t, dir, "rhid.yaml", head+targets.Replace(sections))
	t.Logf("%d health checks and %d receivers have secrets", services, receivers)
	if out, status := runUnaligned("config check --node lb " + file); status != 0 {
		t.Fatal(out)
	}

	// An upgrade may find the file readable for all. The node starts, but no reload succeeds until the file is private.
	if err := os.Chmod(file, 0o644); err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	child := startupChild(t, dir)
	child.Stderr = &log
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	awaitFailures(t, client, receivers)
	expect := func(command, want string) {
		t.Helper()
		var out bytes.Buffer
		run(strings.Fields(strings.Replace(command, "SOCKET", "--socket "+socket, 1)), &out, &out)
		requireNoMark(t, command, out.String())
		if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
			t.Errorf("%s lacks %q:\n%.1000s", command, want, &out)
		}
	}
	for _, command := range []string{"reload SOCKET", "config check --node lb " + file, "doctor SOCKET --config " + file} {
		expect(command, "lets every user read it")
	}
	if err := os.Chmod(file, 0o600); err != nil {
		t.Fatal(err)
	}

	sections, _, _ = markedSections(t, dir, 2)
	writeNamesFile(t, dir, "rhid.yaml", head+targets.Replace(sections))
	expect("config diff SOCKET "+file, "/health?id="+secret.Mask)
	expect("reload SOCKET", "in force")
	awaitFailures(t, client, receivers)
	expect("config show --node lb "+file, secret.Mask)
	for _, command := range []string{"status", "checks", "events"} {
		expect(command+" SOCKET -o json", secret.Mask)
	}
	bundle := filepath.Join(dir, "bundle.tar.gz")
	expect("doctor SOCKET --config "+file+" --bundle "+bundle, "wrote "+bundle)
	content := readBundle(t, bundle)
	requireNoMark(t, "the bundle", content)
	if !strings.Contains(content, "rhid-bundle/journal.json") {
		t.Error("the bundle lacks the journal")
	}

	if err := errors.Join(child.Process.Signal(syscall.SIGTERM), child.Wait()); err != nil {
		t.Fatal(err)
	}
	requireNoMark(t, "the log", log.String())
	if !strings.Contains(log.String(), "a secret needs attention") {
		t.Error("the start has not warned of the file's mode")
	}
	requirePrivateMarks(t, dir)
}

func TestOutputWithASecretIsPrivate(t *testing.T) {
	dir := t.TempDir()
	keepalived := writeNamesFile(t, dir, "keepalived.conf", `
vrrp_script db {
  script "/usr/bin/mysqladmin -p`+secretMark+`-1 ping"
}
vrrp_instance db {
  interface eth0
  virtual_router_id 1
  virtual_ipaddress {
    10.255.0.10/32
  }
  track_script {
    db
  }
}`)
	writeNamesFile(t, dir, "bgp.password", secretMark+"-2\n")
	file := writeNamesFile(t, dir, "rhid.yaml", startupText(dir, "", ", password_file: DIR/bgp.password"))
	importing := "import keepalived " + keepalived + " --node lb-1=10.1.0.11 --router 10.1.0.1 --router-asn 65000 --asn 65010 --port 3306"
	for written, command := range map[string]string{
		"imported.yaml": importing, "new/rhid.yaml": importing + " --dir " + filepath.Join(dir, "new"),
		"router.conf": "config router --secrets " + file,
	} {
		out, err := os.Create(filepath.Join(dir, strings.ReplaceAll(written, "/", "-")))
		if err != nil {
			t.Fatal(err)
		}
		if err := out.Chmod(0o644); err != nil {
			t.Fatal(err)
		}
		var stderr bytes.Buffer
		status := run(strings.Fields(command), out, &stderr)
		content, err := os.ReadFile(filepath.Join(dir, written))
		if err = errors.Join(err, out.Close()); err != nil || status != 0 || !bytes.Contains(content, []byte(secretMark)) {
			t.Errorf("%s: status %d, %v, %s; it has written:\n%s", command, status, err, &stderr, content)
		}
		requireNoMark(t, command, stderr.String())
	}
	requirePrivateMarks(t, dir)
}
