package config

import "slices"

// Source is a file that a configuration was read from.
type Source struct {
	Path    string
	Content []byte
}

// LoadSources is like LoadAlone, and also returns the file and those that it includes, in that order.
func LoadSources(path, node string) (*Config, []Source, error) { return loadSources(path, node, nil) }

func loadSources(path, node string, readFile func(string) ([]byte, error)) (*Config, []Source, error) {
	var sources []Source
	read := func(name string) ([]byte, error) {
		content, err := ReadFile(name)
		if err == nil {
			sources = append(sources, Source{Path: name, Content: content})
		}
		return content, err
	}
	cfg, err := load(path, node, read, readFile)
	return cfg, sources, err
}

// RouterSecretFiles returns the files with the secrets that a node shares with its routers: those of BGP, BFD and OSPF.
func (c *Config) RouterSecretFiles(node *Node) []string {
	paths := []string{c.Kernel.OSPF.PasswordFile}
	for _, r := range c.RoutersOf(node.Name) {
		paths = append(paths, r.PasswordFile)
		if r.BFD != nil {
			paths = append(paths, r.BFD.KeyFile)
		}
	}
	slices.Sort(paths)
	return slices.DeleteFunc(slices.Compact(paths), func(path string) bool { return path == "" })
}
