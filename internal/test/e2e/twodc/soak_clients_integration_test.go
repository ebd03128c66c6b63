//go:build soak

package twodc

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/miekg/dns"

	"rhid/internal/test/lab"
)

const (
	connectInterval = 100 * time.Millisecond
	heldPerClient   = 10
	hangSuspected   = 5 * time.Second
)

var branchClients = []string{"client-a", "client-b"}

// serviceClient is one branch's use of one service.
type serviceClient struct {
	name      string
	service   service
	remote    bool // the service is normally active at the site far from the branch
	prober    *lab.Prober
	terminals *lab.Terminals // nil without keep_connections
}

// soakClients are all clients of one phase of a step.
type soakClients struct {
	services      []serviceClient
	stopResolvers []func() error
}

func (s *soak) startClients() (clients soakClients) {
	for _, branch := range branchClients {
		n := s.Node(branch)
		for _, svc := range dcServices() {
			c := serviceClient{name: svc.name + " from " + branch, service: svc, prober: n.Probe(svc.addr(), connectInterval)}
			c.remote = branch != "client-"+host{name: svc.order[0]}.site()
			if s.hasAllKeys {
				c.terminals = n.StartTerminals(svc.addr(), lab.TerminalOptions{Held: heldPerClient, Idle: 2, TransactionEvery: 250 * time.Millisecond})
			}
			clients.services = append(clients.services, c)
		}
		if s.hasAllKeys {
			clients.stopResolvers = append(clients.stopResolvers, startResolver(s.t.Context(), n))
		}
	}
	return clients
}

// unserved names a client that has not had two seconds of successful connections.
func (clients soakClients) unserved() string {
	const streak = int(2 * time.Second / connectInterval)
	for _, c := range clients.services {
		all := c.prober.Attempts()
		if len(all) < streak || slices.ContainsFunc(all[len(all)-streak:], func(a lab.Attempt) bool { return a.Error != "" }) {
			return fmt.Sprintf("%s: %+v", c.name, c.prober.Result())
		}
	}
	return ""
}

// judgeNewConnections adds up all failures of a client, so that a second outage counts too.
func (s *soak) judgeNewConnections(phase string, clients soakClients, allowance time.Duration) {
	step := s.currentStep()
	for _, c := range clients.services {
		result := c.prober.Stop()
		failed := result.Failed
		if c.terminals == nil {
			failed -= result.Errors[lab.ConnReset] // without keep_connections a move resets open connections
		}
		outage := time.Duration(failed) * connectInterval
		allowed := step.allowanceFor(c.service, allowance)
		step.outage = max(step.outage, outage)
		step.attempts += result.OK + result.Failed
		if outage > allowed {
			s.violate("%s: %s was out for %v from %s, allowed %v: %v",
				phase, c.name, outage, result.OutageFrom.Format("15:04:05.000"), allowed, result.Errors)
		}
	}
	for _, stop := range clients.stopResolvers {
		if err := stop(); err != nil {
			s.violate("%s: %v", phase, err)
		}
	}
}

// affects reports whether the fault lies in the path of a service's clients.
func (step *soakStep) affects(svc service) bool {
	return step.siteWide || svc.order[0] == step.target.name
}

func (step *soakStep) allowanceFor(svc service, allowance time.Duration) time.Duration {
	if step.affects(svc) {
		return allowance
	}
	return 0
}

func (s *soak) judgeTerminals(phase string, clients soakClients, allowance time.Duration, rule lossRule) {
	step := s.currentStep()
	for _, c := range clients.services {
		if c.terminals == nil {
			continue
		}
		result := s.stopTerminals(c)
		losses := slices.Concat(result.Lost, result.LostIdle)
		step.held += heldPerClient
		step.lost += len(losses)
		if rule == lossAtTarget && step.affects(c.service) {
			continue
		}
		if step.allowanceFor(c.service, allowance) == 0 {
			losses = append(losses, result.FailedTransactions...)
		}
		if rule == resetsAcrossSites && c.remote {
			losses = slices.DeleteFunc(losses, func(b lab.Break) bool { return b.Kind == lab.ConnReset })
		}
		if len(losses) > 0 {
			s.violate("%s: %s lost connections from %s: %v", phase, c.name, losses[0].At.Format("15:04:05.000"), result)
		}
	}
}

// stopTerminals logs the service's sockets if a connection hangs, while they still exist.
func (s *soak) stopTerminals(c serviceClient) lab.TerminalResult {
	stopped := make(chan lab.TerminalResult, 1)
	go func() { stopped <- c.terminals.Stop() }()
	select {
	case result := <-stopped:
		return result
	case <-time.After(hangSuspected):
	}
	for _, h := range dcHosts() {
		s.t.Logf("%s hangs; sockets on %s:\n%s", c.name, h.name, s.Node(h.name).Must("ss", "-HOtnoi", "state", "connected", "src", c.service.vip))
	}
	for _, branch := range branchClients {
		s.t.Logf("%s hangs; sockets on %s:\n%s", c.name, branch, s.Node(branch).Must("ss", "-HOtnoi", "dst", c.service.vip))
	}
	return <-stopped
}

func queryName(client *lab.Node, server host) (address string, err error) {
	var reply *dns.Msg
	query := new(dns.Msg).SetQuestion("atm.gslb.bank.example.", dns.TypeA)
	resolver := dns.Client{Timeout: time.Second}
	client.Go(func() { reply, _, err = resolver.Exchange(query, server.addr+":53") })
	if err != nil {
		return "", err
	}
	if reply.Rcode == dns.RcodeServerFailure { // a stale server sends resolvers to another
		return "", fmt.Errorf("SERVFAIL from %s", server.name)
	}
	if len(reply.Answer) != 1 {
		return fmt.Sprintf("%s with %d records", dns.RcodeToString[reply.Rcode], len(reply.Answer)), nil
	}
	return dns.Field(reply.Answer[0], 1), nil
}

// resolveName tries the servers in turn and takes the first answer, as a resolver does.
func resolveName(client *lab.Node, first int) (err error) {
	servers := dcHosts()
	for i := range servers {
		var address string
		server := servers[(first+i)%len(servers)]
		if address, err = queryName(client, server); err != nil {
			continue
		}
		if address != answerSiteA && address != answerSiteB {
			return fmt.Errorf("the DNS server of %s answered %s", server.name, address)
		}
		return nil
	}
	return fmt.Errorf("no DNS server answered %s: %w", client.Name, err)
}

// startResolver resolves the name until stop, which returns the first failure.
func startResolver(ctx context.Context, client *lab.Node) (stop func() error) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan error, 1)
	go func() {
		var err error
		for i := 0; err == nil && ctx.Err() == nil; i++ {
			err = resolveName(client, i)
			time.Sleep(connectInterval)
		}
		done <- err
	}()
	return func() error { cancel(); return <-done }
}

func (s *soak) awaitAnswer(want string) {
	s.await("every DNS server answers "+want, func() string {
		for _, branch := range branchClients {
			for _, h := range dcHosts() {
				if got, err := queryName(s.Node(branch), h); got != want {
					return fmt.Sprintf("%s answers %s with %q (%v)", h.name, branch, got, err)
				}
			}
		}
		return ""
	})
}
