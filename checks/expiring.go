package checks

import "slices"

// Expiring returns Result.Expiring by check ID, for each check that is not down and whose last success has it. A single
// failed probe therefore does not interrupt a warning.
func (r *Runner) Expiring() map[string]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	warnings := map[string]string{}
	for id, e := range r.entries {
		if e.judge.state == Down {
			continue
		}
		for i := range slices.Backward(e.recent) {
			res := &e.recent[i]
			if !res.OK {
				continue
			}
			if res.Expiring != "" {
				warnings[id] = res.Expiring
			}
			break
		}
	}
	return warnings
}
