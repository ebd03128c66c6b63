package services

// Recovery is how long clients would wait for a service, as estimated from its configuration. It is an estimate of outages,
// and keeps its name because that is released.
type Recovery struct {
	FailedCheck Outage `json:"failed_check"` // the service fails, and its host goes on running
	SilentHost  Outage `json:"silent_host"`  // the host stops, and its routers keep their carrier
	// ProxyExit is the outage when the proxy's process exits. It is left out unless a health check has watch_exit.
	ProxyExit Outage `json:"proxy_exit,omitzero"`
	// RefusingServers and SilentServers are the outages when the last server behind a proxy refuses connections, or goes silent.
	// They include the proxy's own time to notice, which is assumed. They are left out unless a health check asks HAProxy,
	// and the service has a second site: the proxies of one site share their servers.
	RefusingServers Outage `json:"refusing_servers,omitzero"`
	SilentServers   Outage `json:"silent_servers,omitzero"`
	// AfterMoveMS is how much longer either outage can last just after another move, in milliseconds. It is 0 without OSPF.
	AfterMoveMS int64 `json:"after_move_ms,omitempty"`
}

// Outage is the expected outage at a client after one kind of fault.
type Outage struct {
	TotalMS     int64  `json:"total_ms"`     // from the fault until clients are served again, in milliseconds
	DetectionMS int64  `json:"detection_ms"` // the part of that until the fault is noticed
	DetectedBy  string `json:"detected_by"`
	ByProbes    bool   `json:"by_probes,omitempty"` // path probes notice the fault, so the estimate holds only if they pass
	Assumed     bool   `json:"assumed,omitempty"`   // the detection depends on settings that rhid cannot see
	Advice      string `json:"advice,omitempty"`    // what would shorten it
}
