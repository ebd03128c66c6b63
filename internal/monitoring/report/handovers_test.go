package report

import (
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
)

func TestHandoverNamesItsNextTimer(t *testing.T) {
	began := time.Date(2026, 3, 1, 22, 0, 0, 0, time.UTC)
	for _, tt := range []struct {
		state     cluster.Handover
		via       string
		age, want time.Duration // want is 0 if no end is known
	}{
		{cluster.HandoverAwaitingProof, config.ViaKernel, time.Second, 20 * time.Second},
		{cluster.HandoverAwaitingProof, config.ViaKernel, 21 * time.Second, 35 * time.Second},
		{cluster.HandoverAwaitingProof, config.ViaBGP, time.Second, 35 * time.Second},
		{cluster.HandoverAwaitingProof, config.ViaBGP, time.Minute, 0},
		{cluster.HandoverGuarded, config.ViaBGP, time.Second, 10 * time.Second},
		{cluster.HandoverBlocked, config.ViaBGP, time.Second, 0},
	} {
		handingOver := cluster.ServiceState{Handover: tt.state, HandoverSince: began}
		s, r := pair(config.Service{Via: []string{tt.via}}, handingOver, cluster.ServiceState{})
		s.Now = began.Add(tt.age)
		s.Model.Config = &config.Config{Cluster: config.Cluster{ConvergenceTime: 35 * time.Second}}
		var got time.Duration
		if end := s.handovers(r)[0].ExpectedBy; !end.IsZero() {
			got = end.Sub(began)
		}
		if got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}
