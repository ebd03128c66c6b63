//go:build integration

package clients

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/services"
)

// TestMixedClusterAgreesWhileProxiesRestart has a node of the latest release and a node of this tree in each site.
// The first restart hits the old node in Beijing, and the new node in Shanghai.
func TestMixedClusterAgreesWhileProxiesRestart(t *testing.T) {
	const lasting = 2 * time.Second // the default loss_time
	releases := map[string]string{"lb-bj-1": lab.LatestRelease, "lb-sh-2": lab.LatestRelease}
	b := startDeployment(t, banklab.Deployment{Protocol: banklab.BGP, Releases: releases})
	oldVersion := b.MustStatus(b.Node("lb-bj-1")).Version
	if oldVersion == b.MustStatus(b.Node("lb-bj-2")).Version {
		t.Fatalf("both nodes of Beijing run the version %s", oldVersion)
	}
	watch := b.watchMoves()
	b.restartProxiesInTurn(6 * time.Second)
	watch.finish()

	for _, service := range []string{"atm", "pos", "counter"} { // esign has an active node in each site.
		var longest time.Duration
		var worstViews string
		agreedAt := watch.samples[0].at
		for _, sample := range watch.samples {
			views, agrees := sample.compareViews(service)
			if agrees {
				agreedAt = sample.at
			} else if length := sample.at.Sub(agreedAt); length > longest {
				longest = length
				worstViews = views
			}
		}
		t.Logf("%s: in %d samples, the longest disagreement has lasted %v", service, len(watch.samples), longest.Round(time.Millisecond))
		if longest >= lasting {
			t.Errorf("%s: the nodes disagree: %s", service, worstViews)
		}
	}
}

// compareViews reports whether exactly one node has elected itself, and every node names only that one as active.
func (s statusSample) compareViews(name string) (views string, agrees bool) {
	var elected []string
	activeSeenBy := map[string][]string{}
	for node, status := range s.statuses {
		activeSeenBy[node] = nil
		for _, service := range status.Services {
			if service.Name != name {
				continue
			}
			if service.Verdict == services.Announce {
				elected = append(elected, node)
			}
			for member, role := range service.Roles {
				if role == control.RoleActive {
					activeSeenBy[node] = append(activeSeenBy[node], member)
				}
			}
		}
	}
	agrees = len(elected) == 1
	for _, active := range activeSeenBy {
		agrees = agrees && slices.Equal(active, elected)
	}
	return fmt.Sprintf("%v have elected themselves, and each node sees as active: %v", elected, activeSeenBy), agrees
}
