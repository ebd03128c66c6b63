package routerconf

import (
	"fmt"

	"rhid/internal/config"
)

// readAsEachNode fills Options.byNode. It fails if a node that the text is for cannot read the file, because the text
// would have another node's values for it.
func (o *Options) readAsEachNode(cfg *config.Config) error {
	if o.ReadAs == nil || o.byNode != nil || !cfg.Written.Varies {
		return nil
	}
	o.byNode = map[string]*config.Config{}
	for _, node := range cfg.NodeNames() {
		own, err := o.ReadAs(node)
		switch {
		case err == nil:
			o.byNode[node] = own
		case o.Node == "" || o.Node == node:
			return fmt.Errorf("the values of node %s are unknown, because the file has errors with that node's variables:\n%w", node, err)
		}
	}
	return nil
}

// asReadBy returns the configuration with a node's own variables, and the node's entry in it.
func (o *Options) asReadBy(cfg *config.Config, node string) (*config.Config, *config.Node) {
	if own := o.byNode[node]; own != nil {
		cfg = own
	}
	n, _ := cfg.Node(node)
	return cfg, n
}
