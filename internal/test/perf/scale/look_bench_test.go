//go:build integration && bench

package scale

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

const (
	lookWindow         = 15 * time.Second
	datagramsPerSecond = 20_000
	echoPort           = 5300
)

// TestCostOfEvidence compares the latest release with this tree, at rest and while they watch a busy UDP port.
// The machine's speed varies, so both run at the same time.
func TestCostOfEvidence(t *testing.T) {
	t.Setenv("RHID_LABS", "2") // for the two versions
	release := lab.BuildRelease(t, lab.LatestRelease)
	current := lab.BuildRhid(t, false)
	t.Run("idle", func(t *testing.T) {
		const noise = 1.1 // This allows for the error of the measurement.
		clusters := comparedClusters{startTypical(t, release), startTypical(t, current)}
		clusters[0].warmUp()
		percent := clusters.percentOfCore(t, func() { <-time.After(idleWindow) })
		ratio := percent[1] / percent[0]
		t.Logf("an idle node with 20 TCP services: %.2f %% of a core, the release %.2f %%, ratio %.2f",
			percent[1]/nodeCount, percent[0]/nodeCount, ratio)
		if ratio > noise {
			t.Error("an idle node costs more than in the release")
		}
	})
	t.Run("busy UDP", func(t *testing.T) {
		clusters := comparedClusters{startEcho(t, release), startEcho(t, current)}
		for _, senders := range []int{1000, 1} {
			measureLook(t, clusters, senders)
		}
	})
}

// measureLook compares the active nodes, and requires that the look has really seen the clients.
func measureLook(t *testing.T, clusters comparedClusters, senders int) {
	t.Helper()
	const limit = 2 // percent of a core
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	var sent [2]atomic.Int64
	sockets := [2][]net.Conn{clusters[0].dialEcho(t, senders), clusters[1].dialEcho(t, senders)}
	began := time.Now()
	for i := range sockets {
		running.Go(func() { sendDatagrams(ctx, sockets[i], &sent[i]) })
	}
	<-time.After(aftermath)
	percent := clusters.percentOfCore(t, func() { <-time.After(lookWindow) })
	t.Logf("%d senders, %.0f requests a second: the active node takes %.2f %% of a core, the release %.2f %%; ratio %.2f, difference %.2f %%",
		senders, float64(sent[1].Load())/time.Since(began).Seconds(), percent[1], percent[0], percent[1]/percent[0], percent[1]-percent[0])
	if percent[1]-percent[0] >= limit {
		t.Errorf("the active node exceeds the release by %d %% of a core or more", limit)
	}
	var status control.Status
	if err := clusters[1].Node("h0").Ask("/v1/status", &status); err != nil {
		t.Fatal(err)
	}
	if s := status.Services[0]; s.Delivered() != control.DeliveryServed {
		t.Errorf("want the service shown to be served, got %s: %+v", s.State, s.Evidence)
	}
}

// startEcho starts a cluster with one UDP service. The result's daemons are only that of the active node.
func startEcho(t *testing.T, binary string) *testCluster {
	t.Helper()
	c := prepareCluster(t, binary, clusterSpec{
		nodes: nodeCount, services: 1, serviceKeys: fmt.Sprintf("udp_ports: [%d], ", echoPort),
		options: []string{"detection: wan"}, // The load would make a shared processor miss faster heartbeats.
	})
	for i := range c.nodes {
		c.startDaemon(i, "/usr/bin/rhid")
	}
	c.awaitRoutes(0)
	c.daemons = c.daemons[:1]
	var server net.PacketConn
	var err error
	if c.Node("h0").Go(func() { server, err = net.ListenPacket("udp", fmt.Sprint(vip(0), ":", echoPort)) }); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	go func() {
		request := make([]byte, 64)
		for size, from, err := server.ReadFrom(request); err == nil; size, from, err = server.ReadFrom(request) {
			_, _ = server.WriteTo(request[:size], from) // The state of the service shows missing answers.
		}
	}()
	return c
}

func (c *testCluster) dialEcho(t *testing.T, count int) (sockets []net.Conn) {
	t.Helper()
	for range count {
		var socket net.Conn
		var err error
		if c.Node("router").Go(func() { socket, err = net.Dial("udp", fmt.Sprint(vip(0), ":", echoPort)) }); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { socket.Close() })
		sockets = append(sockets, socket)
	}
	return sockets
}

// sendDatagrams catches up after a delay, so that a busy machine does not lower the rate.
func sendDatagrams(ctx context.Context, sockets []net.Conn, sent *atomic.Int64) {
	began := time.Now()
	for tick := time.Tick(5 * time.Millisecond); ctx.Err() == nil; <-tick {
		for due := int64(time.Since(began).Seconds() * datagramsPerSecond); sent.Load() < due && ctx.Err() == nil; {
			_, _ = sockets[sent.Add(1)%int64(len(sockets))].Write([]byte("request"))
		}
	}
}
