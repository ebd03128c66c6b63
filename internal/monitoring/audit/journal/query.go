package journal

import (
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
)

// Query selects records. An empty field selects all.
type Query struct {
	History  bool      // for outages and availability: replay the records of all services, also from before From
	From, To time.Time // To is exclusive
	Service  string
	Node     string
	Kinds    []string
}

// namesService reports whether name is the queried service or one of its parts, which are named SERVICE-PART.
func (q *Query) namesService(name string) bool {
	return name == q.Service || strings.HasPrefix(name, q.Service+"-")
}

// concerns reports whether an event is relevant to the queried service. Events of a whole node, such as its drain
// or its failure, are relevant to every service.
func (q *Query) concerns(e *control.Event) bool {
	nodeWide := e.Service == "" && slices.Contains([]string{"intent", "node", "daemon", "journal", control.EventDrill}, e.Kind)
	return q.Service == "" || q.namesService(e.Service) || nodeWide
}

// selects applies every condition but the time.
func (q *Query) selects(e *control.Event) bool {
	nodeMatches := q.Node == "" || e.Node == q.Node
	kindMatches := len(q.Kinds) == 0 || slices.Contains(q.Kinds, e.Kind)
	return e.What != newFile && q.concerns(e) && nodeMatches && kindMatches
}
