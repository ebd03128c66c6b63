// Package terminals tests what a move does to established connections, with the package, real HAProxy, FRR routers and a rhid.yaml
// that has only the facts. A terminal is kept wherever that is possible, and is otherwise reset at once. It never hangs.
package terminals
