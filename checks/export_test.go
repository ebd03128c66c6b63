package checks

// StatusOf returns the status of one check.
func (r *Runner) StatusOf(id string) (Status, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e := r.entries[id]; e != nil {
		return e.status(), true
	}
	return Status{}, false
}
