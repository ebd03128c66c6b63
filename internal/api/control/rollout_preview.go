package control

import "rhid/services"

// RolloutPreviewRequest asks a daemon what a rollout of a configuration would do.
type RolloutPreviewRequest struct {
	Configuration string
	// AwaitsFiles says that the rollout brings files which the configuration names, so the host may still lack them.
	AwaitsFiles bool
}

// RolloutPreview is the answer to a RolloutPreviewRequest.
type RolloutPreview struct {
	services.Outlook

	Restart bool `json:"restart,omitempty"` // a reload cannot make the change
}
