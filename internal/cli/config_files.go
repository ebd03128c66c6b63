package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"rhid/internal/config"
)

// localConfig is the file that rhid init writes and rhid config fetch fetches.
const localConfig = "rhid.yaml"

// findConfig returns the installed file or, on a machine without one, the file in the working directory.
func findConfig(installed string) string {
	if !fileExists(installed) && fileExists(localConfig) {
		return "./" + localConfig
	}
	return installed
}

// passesOverLocal reports that the working directory has a configuration other than file.
func passesOverLocal(file string) bool {
	local, localErr := os.Stat(localConfig)
	chosen, chosenErr := os.Stat(file)
	return localErr == nil && chosenErr == nil && !os.SameFile(local, chosen)
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func beside(file, path string) string { return filepath.Join(filepath.Dir(file), filepath.Base(path)) }

// readBeside prefers the copy of a secret that rhid rollout would install.
func readBeside(file string) func(string) ([]byte, error) {
	return func(path string) ([]byte, error) {
		content, err := config.ReadFile(beside(file, path))
		if errors.Is(err, fs.ErrNotExist) {
			return config.ReadFile(path)
		}
		return content, err
	}
}

func isInstalled(file string) bool {
	path, err := filepath.Abs(file)
	return err == nil && filepath.Dir(path) == filepath.Dir(defaultConfig)
}

// awaitsRollout reports a file like that of rhid init: a secret is beside it, and not yet in its place on this host.
func awaitsRollout(file string) bool {
	cfg, err := config.LoadAlone(file, hostName())
	return err == nil && !isInstalled(file) && slices.ContainsFunc(config.SecretFiles(cfg), func(path string) bool {
		_, inPlace := os.Stat(path)
		_, copied := os.Stat(beside(file, path))
		return inPlace != nil && copied == nil
	})
}

// checkReadable finds an installed file that root can read, and the daemon's user cannot.
func checkReadable(file, node string) error {
	account, err := user.Lookup(daemonUser)
	if err != nil || !isInstalled(file) {
		return nil //nolint:nilerr // the daemon is not the packaged one
	}
	_, sources, err := config.LoadSources(file, node)
	for _, source := range sources {
		if !mayRead(account, source.Path) {
			err = errors.Join(err, fmt.Errorf("the daemon's user cannot read %s; run chgrp %s and chmod 640 on it", source.Path, daemonUser))
		}
	}
	return err
}

// mayRead goes by the mode. A file with an access list is given the benefit of the doubt.
func mayRead(account *user.User, path string) bool {
	var stat syscall.Stat_t
	groups, err := account.GroupIds()
	if size, _ := syscall.Getxattr(path, "system.posix_acl_access", nil); size > 0 || err != nil || syscall.Stat(path, &stat) != nil {
		return true
	}
	switch {
	case strconv.Itoa(int(stat.Uid)) == account.Uid:
		return stat.Mode&syscall.S_IRUSR != 0
	case slices.Contains(groups, strconv.Itoa(int(stat.Gid))):
		return stat.Mode&syscall.S_IRGRP != 0
	default:
		return stat.Mode&syscall.S_IROTH != 0
	}
}
