package demo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/sys/async"
)

const (
	patience     = time.Minute // for one effect; generous for slow machines
	pollInterval = 100 * time.Millisecond

	// The script pauses before each fault and each repair. The repeats are slow, so that a visitor can read the status page.
	firstPause  = time.Second
	repeatPause = 10 * time.Second
)

// scene is a fault or a planned move, and its repair. Each begins and ends with the service at rest on the main node.
type scene struct {
	name, what  string
	cause, undo func(context.Context) error
	successor   string // the node that must take over
	isPlanned   bool   // The client must not be cut off.
}

// result is what the client has measured from the pause before a scene until the service was at rest again.
type result struct {
	scene      string
	began, end time.Time
	outage     time.Duration
}

func (s *stage) scenes() []scene {
	scenes := []scene{{
		name: "dead server", what: "the server on bj-1 is killed", successor: siteSpare,
		cause: s.onHosts((*host).killServer, mainNode), undo: s.onHosts((*host).startServer, mainNode),
	}, {
		name: "dead node", what: "bj-1 loses power", successor: siteSpare,
		cause: s.onHosts((*host).powerOff, mainNode), undo: s.onHosts((*host).powerOn, mainNode),
	}}
	if firewall, ok := s.network.(firewalled); ok {
		scenes = append(scenes, scene{
			name: "black hole", what: "bj-1's firewall drops the clients; its health check passes", successor: siteSpare,
			cause: func(context.Context) error { return firewall.blockService(mainNode) },
			undo: func(ctx context.Context) error {
				if err := firewall.unblockService(mainNode); err != nil {
					return err
				}
				return s.operate("failback")(ctx) // as the alarm stepped-down advises
			},
		})
	}
	return append(scenes, scene{
		name: "drain", what: "an operator runs `rhid drain node:bj-1`", successor: siteSpare, isPlanned: true,
		cause: s.operate("drain", "node:"+mainNode, "--wait", patience.String()), undo: s.operate("undrain", "node:"+mainNode),
	}, scene{
		name: "lost site", what: "all of beijing loses power", successor: remoteNode,
		cause: s.onHosts((*host).powerOff, mainNode, siteSpare), undo: s.onHosts((*host).powerOn, mainNode, siteSpare),
	})
}

// onHosts returns an action that applies do to the named hosts.
func (s *stage) onHosts(do func(*host) error, names ...string) func(context.Context) error {
	return func(context.Context) error {
		for _, name := range names {
			if err := do(s.hosts[name]); err != nil {
				return err
			}
		}
		return nil
	}
}

// operate returns an action that runs a command of rhid at the observer.
func (s *stage) operate(args ...string) func(context.Context) error {
	return func(ctx context.Context) error {
		_, err := s.hosts[observer].command(ctx, args...)
		return err
	}
}

// play starts the cluster, and plays the script once, or with Options.Keep until ctx ends.
func (s *stage) play(ctx context.Context) error {
	if err := s.onHosts((*host).powerOn, mainNode, siteSpare, remoteNode, observer)(ctx); err != nil {
		return err
	}
	if err := s.awaitRest(ctx); err != nil {
		return fmt.Errorf("starting the cluster: %w", err)
	}
	s.client.reset()
	s.say("\nThe cluster has started, and %s serves the client.\n", mainNode)
	results, err := s.playScenes(ctx, firstPause)
	if err != nil {
		return err
	}
	if err := s.conclude(ctx, results); err != nil || !s.opts.Keep {
		return err
	}
	s.say("\nRepeating the scenes slowly until Ctrl-C.\n")
	for err == nil {
		_, err = s.playScenes(ctx, repeatPause)
	}
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

func (s *stage) playScenes(ctx context.Context, pause time.Duration) (results []result, err error) {
	for _, sc := range s.scenes() {
		r, err := s.playScene(ctx, sc, pause)
		if err != nil {
			return nil, fmt.Errorf("the scene %q has failed: %w", sc.name, err)
		}
		results = append(results, r)
	}
	return results, nil
}

func (s *stage) playScene(ctx context.Context, sc scene, pause time.Duration) (result, error) {
	began := time.Now()
	if !async.Sleep(ctx, pause) {
		return result{}, context.Cause(ctx)
	}
	s.say("%-12s %s", sc.name+":", sc.what)
	rest := s.client.reset()
	if err := sc.cause(ctx); err != nil {
		return result{}, err
	}
	if err := await(ctx, func() error { return s.checkServedBy(sc.successor) }); err != nil {
		return result{}, err
	}
	fault := s.client.reset()
	s.say("%12s %s took over; %s", "", sc.successor, describe(fault))
	if sc.isPlanned && fault.wasCutOff() {
		return result{}, errors.New("a planned move must not cut the client off")
	}
	if !async.Sleep(ctx, pause) {
		return result{}, context.Cause(ctx)
	}
	if err := sc.undo(ctx); err != nil {
		return result{}, err
	}
	if err := s.awaitRest(ctx); err != nil {
		return result{}, fmt.Errorf("after the repair: %w", err)
	}
	repair := s.client.reset()
	s.say("%12s %s has the service back; %s", "", mainNode, describe(repair))
	return result{scene: sc.name, began: began, end: time.Now(), outage: slices.Concat(rest, fault, repair).outage()}, nil
}

func describe(m measurement) string {
	switch {
	case m.wasCutOff():
		return fmt.Sprintf("the client was cut off for %.2f s", m.outage().Seconds())
	case m.failures() > 0:
		return fmt.Sprintf("the move reset %d of %d connections", m.failures(), len(m))
	}
	return fmt.Sprintf("0 of %d connections failed", len(m))
}

// await waits until check passes. Otherwise it returns the last complaint of check.
func await(ctx context.Context, check func() error) error {
	for deadline := time.Now().Add(patience); ; {
		err := check()
		switch {
		case err == nil:
			return nil
		case time.Now().After(deadline):
			return fmt.Errorf("after %v, %w", patience, err)
		case !async.Sleep(ctx, pollInterval):
			return context.Cause(ctx)
		}
	}
}

func (s *stage) checkServedBy(want string) error {
	switch got := s.client.measurement().steadyNode(); got {
	case want:
		return nil
	case "":
		return fmt.Errorf("the client is not served steadily, but should be by %s", want)
	default:
		return fmt.Errorf("the client is served by %s, but should be by %s", got, want)
	}
}

// awaitRest waits until the main node alone serves the client, every other node could take over, and no alarm stands.
func (s *stage) awaitRest(ctx context.Context) error {
	return await(ctx, func() error {
		if err := s.checkServedBy(mainNode); err != nil {
			return err
		}
		status, err := s.observer.Status(ctx)
		if err != nil {
			return err
		}
		return s.checkRest(&status)
	})
}

func (s *stage) checkRest(status *control.Status) error {
	want := control.StateUp
	if s.layout.Loopback {
		want = control.StateUnverified
	}
	var alarms []string
	for _, a := range status.Alarms {
		if a.Code != control.AlarmHost { // That may be about the user's machine, which no repair changes.
			alarms = append(alarms, a.Code+" ("+a.Detail+")")
		}
	}
	if len(status.Services) == 0 {
		return fmt.Errorf("%s is still %s", observer, status.State)
	}
	switch svc := &status.Services[0]; {
	case svc.State != want:
		return fmt.Errorf("%s is %s: %s", service, svc.State, svc.Summary)
	case len(svc.Holders) != 1:
		return fmt.Errorf("%d nodes announce %s", len(svc.Holders), service)
	case svc.Standbys != len(s.hosts)-1:
		return fmt.Errorf("%s has only %d standbys", service, svc.Standbys)
	case len(alarms) > 0:
		return fmt.Errorf("these alarms stand: %s", strings.Join(alarms, ", "))
	}
	return nil
}
