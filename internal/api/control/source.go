package control

import (
	"context"
	"net/netip"
	"time"

	"rhid/services"
)

// Source is the daemon's side of the API. It must be safe for concurrent use.
type Source interface {
	Status(ctx context.Context) (Status, error)
	Explain(ctx context.Context, service string) (Explanation, error)
	ExplainName(ctx context.Context, name string, client netip.Addr) (NameExplanation, error)
	// Diagnose examines the host, and asks the other nodes to examine theirs.
	Diagnose(ctx context.Context) (Diagnosis, error)
	// Events returns the events after sequence number since, oldest first. If there are none, it waits for one until ctx ends.
	Events(ctx context.Context, since uint64) ([]Event, error)
	Held(ctx context.Context, since time.Time) ([]Held, error)
	RecentOutages(ctx context.Context, since time.Time) ([]ServiceOutage, error)
	Checks(ctx context.Context, of, node string) ([]CheckState, error)
	// Servers asks every node for the servers behind its HAProxy, and for its connections to some further addresses or subnets.
	Servers(ctx context.Context, addresses []string) (Servers, error)
	TestCheck(ctx context.Context, name string) ([]CheckTest, error)
	Preview(ctx context.Context, configuration string) (services.Outlook, error)
	// PreviewRollout predicts the result of giving every node a configuration, by a reload or a restart.
	PreviewRollout(ctx context.Context, request RolloutPreviewRequest) (RolloutPreview, error)
	ReloadWith(ctx context.Context, r ReloadRequest) (ReloadResult, error)
	// Confirm cancels the rollback of a reload.
	Confirm(ctx context.Context, who string) error
	// RetestStandby starts a round of this node's standby probes.
	RetestStandby(ctx context.Context) error
	RecordRollout(ctx context.Context, r RolloutRecord) error
	Intend(ctx context.Context, i Intent) error
	Foresee(ctx context.Context, failures []string) (services.Outlook, error)
	Report(ctx context.Context, rs []Report) error
	RotateKey(ctx context.Context, key []byte) error
	AddKey(ctx context.Context, key []byte) error
	TrustNode(ctx context.Context, t Trust) (Trust, error)
	// An empty id means the latest drill.
	StartDrill(ctx context.Context, r DrillRequest) (DrillRef, error)
	StopDrill(ctx context.Context, id, who string) (DrillRef, error)
	DrillReport(ctx context.Context, id string) (DrillReport, error)
}

// ConfigState identifies the running configuration.
type ConfigState struct {
	File      string    `json:"file"`
	Digest    string    `json:"digest"`
	Loaded    time.Time `json:"loaded,omitzero"`
	LastError string    `json:"last_error,omitempty"` // of a reload that was refused

	RollbackAt time.Time `json:"rollback_at,omitzero"` // when the configuration rolls back unless it is confirmed

	ConfirmRemovals bool `json:"confirm_removals,omitempty"` // a reload that removes something needs yes=true
}
