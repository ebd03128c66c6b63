package control

import (
	"slices"

	"rhid/services"
)

// What a service event says when the health of a node that does not announce the service changes.
const (
	StandbyFailed    = "standby failed"
	StandbyRecovered = "standby recovered"
)

// IsFault reports whether a reason code means that the node is unable to serve.
func IsFault(code services.Code) bool {
	return slices.Contains([]services.Code{services.CodeCheckDown, services.CodePoolDown, services.CodeLinkDown, services.CodeNoRouter}, code)
}
