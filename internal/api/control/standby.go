package control

import (
	"slices"

	"rhid/services"
)

// Values of Event.What when the health of a standby changes.
const (
	StandbyFailed    = "standby failed"
	StandbyRecovered = "standby recovered"
)

// IsFault reports whether a reason code means that the node is unable to serve.
func IsFault(code services.Code) bool {
	return slices.Contains([]services.Code{services.CodeCheckDown, services.CodePoolDown, services.CodeLinkDown, services.CodeNoRouter}, code)
}
