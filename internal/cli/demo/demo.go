// Package demo shows rhid at work on one machine, without root and without
// routers: a cluster of four rhid daemons in two data centres as child
// processes, business servers, and a BGP branch router in this process, all on
// loopback addresses. What it prints was seen at the router.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"rhid/announce/bgp/router"
	"rhid/cluster"
)

// Options of a demonstration.
type Options struct {
	Exe  string    // the rhid binary
	Keep bool      // continue after the script, until ctx ends
	Web  bool      // each node serves its status page
	Out  io.Writer // receives the output

	Verbose bool // also print every route change
}

const (
	stepTimeout = 2 * time.Minute // generous for slow machines
	routerAddr  = "127.100.0.1"
	routerASN   = 65000
	hostASN     = 65010
)

type node struct{ name, site, addr string }

func nodes() []node {
	return []node{
		{"a1", "beijing", "127.100.0.11"}, {"a2", "beijing", "127.100.0.12"},
		{"b1", "shanghai", "127.100.0.21"}, {"b2", "shanghai", "127.100.0.22"},
	}
}

type demoService struct{ name, vip, order string }

func demoServices() []demoService {
	return []demoService{
		{"atm", "10.255.0.10/32", "a1, a2, b1, b2"},
		{"pos", "10.255.0.20/32", "a2, a1, b2, b1"},
		{"counter", "10.255.0.30/32", "b1, b2, a1, a2"},
		{"esign", "10.255.0.40/32", "b2, b1, a2, a1"},
	}
}

type demo struct {
	opts     Options
	dir      string
	watch    *watcher
	ports    ports
	hosts    map[string]*host
	backends map[string]*backend // by service and host
	table    []string            // rows of the timeline
}

// Run plays the script, and returns an error if a step does not have its expected effect.
func Run(ctx context.Context, opts Options) (err error) {
	dir, err := os.MkdirTemp("", "rhid-demo-")
	if err != nil {
		return fmt.Errorf("making a directory for the demo: %w", err)
	}
	d := &demo{opts: opts, dir: dir, hosts: map[string]*host{}, backends: map[string]*backend{}}
	defer func() { err = errors.Join(err, d.cleanup(err)) }()
	if err := d.build(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go d.watch.run(ctx)
	for _, s := range d.steps() {
		if err := d.play(ctx, s); err != nil {
			return err
		}
	}
	d.timeline()
	if opts.Keep {
		return d.repeat(ctx)
	}
	return nil
}

func (d *demo) build(ctx context.Context) error {
	var err error
	d.ports, err = freePorts()
	if err != nil {
		return err
	}
	set := router.Settings{ASN: routerASN, Address: netip.MustParseAddr(routerAddr), Port: d.ports.bgp}
	for _, p := range nodes() {
		set.Hosts = append(set.Hosts, router.Host{Name: p.name, Address: netip.MustParseAddr(p.addr), ASN: hostASN})
		d.hosts[p.name] = &host{exe: d.opts.Exe, name: p.name, file: d.file(), dir: d.dir}
		for i, b := range demoServices() {
			srv, err := newBackend(p.addr, d.ports.service[i])
			if err != nil {
				return err
			}
			d.backends[b.name+"@"+p.name] = srv
		}
	}
	r, err := router.Start(ctx, set)
	if err != nil {
		return err
	}
	d.watch = &watcher{router: r, out: io.Discard, start: time.Now(), changed: make(chan struct{})}
	d.say("Branch router AS %d on %s:%d. Four rhid nodes, AS %d, with a web server for each service:",
		routerASN, routerAddr, d.ports.bgp, hostASN)
	for _, p := range nodes() {
		d.say("  %s in %-8s %s", p.name, p.site, p.addr)
	}
	d.say("Four services, each with its VIP and takeover order:")
	for _, b := range demoServices() {
		d.say("  %-8s %-15s %s", b.name, b.vip, b.order)
	}
	if d.opts.Web {
		d.say("Status page: http://%s:%d/", nodes()[2].addr, d.ports.web)
	}
	if d.opts.Verbose {
		d.watch.out = d.opts.Out
		d.say("Routes at the router: + announced, ~ updated, - withdrawn.\n")
	} else {
		d.say("To see every route change, run `rhid demo --verbose`.\n")
	}
	if err := cluster.WriteKeys(d.keys(), [][]byte{cluster.GenerateKey()}); err != nil {
		return err
	}
	return d.configure("all")
}

func (d *demo) keys() string { return filepath.Join(d.dir, "gossip.keys") }

func (d *demo) file() string { return filepath.Join(d.dir, "rhid.yaml") }

// configure writes the configuration that all nodes share. VIPs are not bound (bind: never), because that needs root.
// Damping is off.
func (d *demo) configure(announcers string) error {
	text := fmt.Sprintf(`cluster: {name: demo, key_file: %s, port: %d, settle_timeout: 2s, state_dir: "${dir}"}
control: {socket: "${dir}.sock"}
bgp: {asn: %d, port: -1, hold: 3s}
vip: {bind: never}
stop: {drain_time: 1s, timeout: 8s}
sites: [{name: beijing}, {name: shanghai}]
`, d.keys(), d.ports.gossip, hostASN)
	if d.opts.Web {
		text += fmt.Sprintf("web: {listen: \"self:%d\"}\n", d.ports.web)
	}
	text += "nodes:\n"
	for _, n := range nodes() {
		text += fmt.Sprintf(`  - {name: %s, site: %s, address: %s, vars: {dir: %s},
     routers: [{name: branch, address: %s, asn: %d, port: %d, source: %s, multihop: 2}]}
`, n.name, n.site, n.addr, filepath.Join(d.dir, n.name), routerAddr, routerASN, d.ports.bgp, n.addr)
	}
	text += "checks:\n  web: {type: http, path: /health, interval: 500ms, timeout: 450ms, fall: 2, rise: 2}\nservices:\n"
	for i, b := range demoServices() {
		text += fmt.Sprintf(`  - {name: %s, vips: [%s], order: [%s], announcers: %s, failback: {delay: 2s},
     damping: {penalty: 0}, check: web, servers: {addresses: ["self:%d"]}}
`, b.name, b.vip, b.order, announcers, d.ports.service[i])
	}
	if err := os.WriteFile(d.file(), []byte(text), 0o600); err != nil {
		return fmt.Errorf("writing the demo's configuration: %w", err)
	}
	return nil
}

func (d *demo) say(format string, args ...any) { fmt.Fprintf(d.opts.Out, format+"\n", args...) }

// cleanup stops everything. After a failure it prints the daemons' logs.
func (d *demo) cleanup(failed error) error {
	var errs []error
	for _, p := range nodes() {
		if h := d.hosts[p.name]; h != nil {
			if h.done != nil {
				_ = h.signal(syscall.SIGKILL) // fails if it has already exited
			}
			errs = append(errs, h.awaitExit())
			if failed != nil && !errors.Is(failed, context.Canceled) {
				if b, err := os.ReadFile(h.log()); err == nil {
					d.say("\nlog of %s:\n%s", h.name, b)
				}
			}
		}
	}
	if d.watch != nil {
		ctx, cancel := context.WithTimeout(context.Background(), stepTimeout)
		defer cancel()
		errs = append(errs, d.watch.router.Stop(ctx))
	}
	for _, b := range d.backends {
		errs = append(errs, b.srv.Close())
	}
	return errors.Join(append(errs, os.RemoveAll(d.dir))...)
}

func (d *demo) timeline() {
	d.say("\nTimeline (times from the cause to the router's table):\n")
	tw := tabwriter.NewWriter(d.opts.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(tw, "  AT\tWHAT HAPPENED\tWHAT THE ROUTER SAW\tAFTER")
	fmt.Fprint(tw, strings.Join(d.table, ""))
	tw.Flush() //nolint:errcheck,gosec // there is nowhere to report a failed write
}
