package rollout

import (
	"bufio"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rhid/internal/config"
)

const single = "nodes: [{name: a, address: 192.0.2.1}]\n" +
	"services: [{name: atm, vips: [10.255.0.10/32], via: [kernel], check: {type: interface, device: lo}}]\n"

// session is an agent of a stopped node, and the operator's ends of its connection.
type session struct {
	t        *testing.T
	dir      string
	before   string // the node's file
	change   *change
	requests *json.Encoder
	replies  *bufio.Reader
	ended    chan error
}

// startSession must be called in a synctest bubble.
func startSession(t *testing.T, dir string, preflight func(*config.Config, string) error) *session {
	s := &session{t: t, dir: dir, before: single + "control: {socket: " + dir + "/s}\n", ended: make(chan error, 1)}
	path := dir + "/rhid.yaml"
	after := []byte(strings.Replace(s.before, "atm", "pos", 1))
	write(t, path, s.before)
	cfg, err := config.Parse(path, after, nil)
	must(t, err)
	s.change = &change{Node: "a", Role: roleCopy, Digest: cfg.Written.Digest, Limit: time.Hour, Files: []file{{Path: path, Content: after}}}
	in, requests := io.Pipe()
	replies, out := io.Pipe()
	t.Cleanup(func() {
		requests.Close()
		replies.Close()
	})
	s.requests = json.NewEncoder(requests)
	s.replies = bufio.NewReader(replies)
	agent := Agent{Path: path, Socket: dir + "/s", Archive: dir + "/archive", Preflight: preflight}
	go func() { s.ended <- agent.Serve(t.Context(), in, out) }()
	_, err = s.replies.ReadString('\n')
	must(t, err)
	s.call(request{Op: opInspect})
	return s
}

func (s *session) call(r request) (answer reply) {
	must(s.t, s.requests.Encode(r))
	line, err := s.replies.ReadBytes('\n')
	must(s.t, err)
	must(s.t, json.Unmarshal(line, &answer))
	return answer
}

func (s *session) keepPinging() {
	for s.requests.Encode(request{Op: opPing}) == nil {
		select {
		case <-time.After(pingInterval):
		case <-s.t.Context().Done():
			return
		}
	}
}

func TestAgentRollsBackWhenTheOperatorHasGone(t *testing.T) {
	for name, c := range map[string]struct {
		leave func(*session)
		after time.Duration
	}{
		"silent as a closed laptop": {func(*session) {}, silenceLimit},
		"not reading":               {func(s *session) { must(s.t, s.requests.Encode(request{Op: opStatus})) }, silenceLimit},
		"not reading but pinging": {func(s *session) {
			must(s.t, s.requests.Encode(request{Op: opStatus}))
			go s.keepPinging()
		}, silenceLimit},
		"nothing but pings": {func(s *session) { go s.keepPinging() }, time.Hour + silenceLimit},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			synctest.Test(t, func(t *testing.T) {
				s := startSession(t, dir, func(*config.Config, string) error { return nil })
				s.call(request{Op: opApply, Change: s.change})
				if readText(t, dir+"/rhid.yaml") == s.before || readText(t, filepath.Join(dir, "archive/previous", dir, "rhid.yaml")) != s.before {
					t.Fatal("the file is not installed, or the previous one not kept")
				}
				began := time.Now()
				c.leave(s)
				if err := <-s.ended; err != nil || time.Since(began) != c.after || readText(t, dir+"/rhid.yaml") != s.before {
					t.Errorf("the agent ended after %s with %v, and left\n%s", time.Since(began), err, readText(t, dir+"/rhid.yaml"))
				}
			})
		})
	}
}

func TestAgentRollsBackAfterAPanic(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		s := startSession(t, dir, func(*config.Config, string) error { panic("a bug") })
		if answer := s.call(request{Op: opApply, Change: s.change}); !strings.Contains(answer.Error, "a bug") {
			t.Errorf("%+v", answer)
		}
		if answer := s.call(request{Op: opRollBack}); answer.Error != "" || readText(t, dir+"/rhid.yaml") != s.before {
			t.Errorf("the file is not restored: %+v", answer)
		}
	})
}

func TestPathOfTheDaemonIsVerified(t *testing.T) {
	dir := t.TempDir()
	const execStart = "{ path=/usr/bin/rhid ; argv[]=/usr/bin/rhid run --config /srv/rhid.yaml --last-good ; pid=0 }"
	write(t, dir+"/systemctl", "#!/bin/sh\necho '"+execStart+"'\n")
	must(t, os.Chmod(dir+"/systemctl", 0o700))
	t.Setenv("PATH", dir)
	must(t, os.Symlink("real.yaml", dir+"/rhid.yaml"))
	agent := Agent{Path: dir + "/rhid.yaml"}
	for claimed, want := range map[string]bool{
		dir + "/rhid.yaml": true, dir + "/real.yaml": true, "/srv/rhid.yaml": true,
		dir + "/other.yaml": false, "/usr/bin/rhid": false, "/srv/rhid": false,
		"/srv/rhid.yaml --last-good": false, "rhid.yaml": false, "": false,
	} {
		if err := agent.verifyPath(t.Context(), claimed); (err == nil) != want {
			t.Errorf("%q: %v", claimed, err)
		}
	}
}
