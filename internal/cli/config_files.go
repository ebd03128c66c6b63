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

// hasOtherLocalConfig reports whether the working directory has a rhid.yaml that is not the given file.
func hasOtherLocalConfig(file string) bool {
	local, localErr := os.Stat(localConfig)
	chosen, chosenErr := os.Stat(file)
	return localErr == nil && chosenErr == nil && !os.SameFile(local, chosen)
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// pathBeside returns where a copy of path would be in the directory of file.
func pathBeside(file, path string) string {
	return filepath.Join(filepath.Dir(file), filepath.Base(path))
}

// readBeside returns a reader of secrets. It prefers a copy in the directory of file, which rhid rollout would install.
func readBeside(file string) func(string) ([]byte, error) {
	return func(path string) ([]byte, error) {
		content, err := config.ReadFile(pathBeside(file, path))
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

// awaitsRollout reports whether a configuration has not been rolled out yet, as after rhid init: a secret is in the
// file's directory, but not at its configured path on this host.
func awaitsRollout(file string) bool {
	cfg, err := config.LoadAlone(file, hostName())
	return err == nil && !isInstalled(file) && slices.ContainsFunc(config.SecretFiles(cfg), func(path string) bool {
		return !fileExists(path) && fileExists(pathBeside(file, path))
	})
}

// checkReadable returns an error for each installed configuration file that the daemon's user cannot read.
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

// mayRead reports whether a file's mode lets the account read it. It returns true when the mode does not decide:
// the file has an access control list, or it cannot be examined.
func mayRead(account *user.User, path string) bool {
	var stat syscall.Stat_t
	groups, err := account.GroupIds()
	aclSize, _ := syscall.Getxattr(path, "system.posix_acl_access", nil) // an error means that there is no list
	if aclSize > 0 || err != nil || syscall.Stat(path, &stat) != nil {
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
