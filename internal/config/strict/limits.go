package strict

import "fmt"

// Bounds far above any real configuration keep a hostile one from exhausting memory.
const (
	MaxBytes  = 8 << 20
	MaxValues = 400_000 // lines and commas of a file
	MaxParts  = 20_000  // items of one list, or keys and values of one mapping
	MaxDepth  = 64
	MaxNodes  = 1 << 20  // after expansion; an alias counts at each use
	MaxText   = 32 << 20 // bytes of keys and values, counted likewise: 8 KiB for each of 4,096 services
)

// Budget adds up the size of trees, so that unfolding stops as soon as it passes a limit.
type Budget struct{ nodes, text int }

func (b *Budget) exceeded() bool { return b.nodes > MaxNodes || b.text > MaxText }

// spend counts n and reports whether it fits.
func (b *Budget) spend(n *Node) bool {
	b.nodes += n.size
	b.text += n.textBytes()
	return !b.exceeded()
}

// WithinLimits counts n against a budget, and reports whether unfolding may continue.
// The first excess in a document is an error that names cause, such as "templates".
func (doc *Document) WithinLimits(b *Budget, n *Node, p Path, cause string) bool {
	if !doc.overLimit && (!b.spend(n) || n.height > MaxDepth) {
		doc.overLimit = true
		doc.ErrorAt(n, p, "%s", limitMessage(cause))
	}
	return !doc.overLimit
}

func limitMessage(cause string) string {
	return fmt.Sprintf("the %s expand beyond the limit: over %d MiB of text or %d values; shorten what is repeated, or use it less often",
		cause, MaxText>>20, MaxNodes)
}
