//go:build integration

package probe

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"rhid/checks/checktest"
)

// startFTP starts vsftpd with anonymous access to dir.
func startFTP(t *testing.T, port, dir, more string) *checktest.Server {
	t.Helper()
	conf := filepath.Join(t.TempDir(), "vsftpd.conf")
	text := "listen=YES\nbackground=NO\nlisten_address=127.0.0.1\nlisten_port=" + port + "\nanonymous_enable=YES\nanon_root=" + dir +
		"\nsecure_chroot_dir=" + t.TempDir() +
		"\nlocal_enable=NO\nseccomp_sandbox=NO\nxferlog_enable=NO\npasv_min_port=7690\npasv_max_port=7699\n" + more
	if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return checktest.StartServer(t, "tcp "+port, "vsftpd", conf)
}

// The ftp check against vsftpd.
func TestFTPFailureModes(t *testing.T) {
	ca := newAuthority(t, "ours")
	inNamespace(t, func(t *testing.T) {
		ipCommand(t, "ip link set lo up")
		dir := t.TempDir()
		if err := os.Chmod(filepath.Dir(dir), 0o755); err != nil { // for user ftp
			t.Fatal(err)
		}
		if err := os.Mkdir(filepath.Join(dir, "pub"), 0o755); err != nil {
			t.Fatal(err)
		}
		for name, size := range map[string]int{"pub/probe.txt": 1000, "pub/large": 3 << 20} {
			if err := os.WriteFile(filepath.Join(dir, name), make([]byte, size), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		tlsConf := func(from, to time.Duration) string {
			cert, key := ca.certFiles(t, from, to, "ftp.example")
			return "ssl_enable=YES\nallow_anon_ssl=YES\nforce_anon_logins_ssl=YES\nforce_anon_data_ssl=YES\nssl_ciphers=HIGH\nrsa_cert_file=" +
				cert + "\nrsa_private_key_file=" + key + "\n"
		}
		vsftpd := startFTP(t, "7601", dir, "")
		startFTP(t, "7602", dir, tlsConf(-time.Hour, 90*day))
		startFTP(t, "7603", dir, tlsConf(-90*day, -3*day-time.Hour))
		login := &ftpOptions{}
		pub := &ftpOptions{Directory: "pub"}
		file := &ftpOptions{Directory: "pub", File: "probe.txt"}
		secure := &ftpOptions{CAFile: ca.file, ServerName: "ftp.example", Directory: "/pub", File: "probe.txt",
			TLS: "explicit"}
		nobody := &ftpOptions{User: "nobody-here", Password: "wrong-passw0rd"}
		wantStates(t, []state{
			{"healthy", login, 7601, "ok: logged in"},
			{"healthy, directory", pub, 7601, "ok: ...changed to the directory..."},
			{"healthy, file", file, 7601, "ok: ...fetched 1000 bytes of the file..."},
			{"healthy, large file", &ftpOptions{File: "/pub/large"}, 7601, "ok: ...fetched " + strconv.Itoa(ftpFileLimit) + " bytes..."},
			{"healthy, TLS and a file", secure, 7602, "ok: ...fetched 1000 bytes of the file..."},
			{"black hole for data", file, while{7601, checktest.Dropped("tcp dport 7690-7699")}, "timeout: ...data connection to port 769..."},
			{"hung process", login, while{7601, vsftpd.Hung}, "timeout: connected, but no reply as greeting within 300ms"},
			{"wrong password", nobody, 7601, "answer: ...answered 530..."},
			{"no such directory", &ftpOptions{Directory: "gone"}, 7601,
				"answer: ...answered 550 \"Failed to change directory.\" to CWD..."},
			{"no such file", &ftpOptions{File: "gone"}, 7601, "answer: ...answered 550 \"Failed to open file.\" to RETR..."},
			{"wants TLS", login, 7602, "answer: ...answered 530..."},
			{"no TLS", secure, 7601, "answer: ...to AUTH, wanted 234..."},
			{"certificate ends soon", warningEarly(secure), 7602, warnedEarly},
			{"certificate expired", secure, 7603, "tls: certificate expired 3 days ago"},
		})
	})
}
