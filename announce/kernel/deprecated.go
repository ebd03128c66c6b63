package kernel

// TellsOfSource is the former name of [NotifiesSourceRemoval].
//
// Deprecated: use NotifiesSourceRemoval.
func TellsOfSource() bool { return NotifiesSourceRemoval() }
