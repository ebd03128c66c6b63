package cli

import (
	"fmt"
	"io"
	"os"
)

// makePrivate takes the access of other users away if the output is redirected to a regular file. Call it before writing a secret.
func makePrivate(out io.Writer) error {
	if s, isScreen := out.(*screen); isScreen {
		out = s.w
	}
	file, isFile := out.(*os.File)
	if !isFile {
		return nil
	}
	info, err := file.Stat()
	if err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o077 != 0 {
		err = file.Chmod(info.Mode().Perm() & 0o700)
	}
	if err != nil {
		return fmt.Errorf("the output has a secret, and its file cannot be made private: %w; redirect it to a new file of your own", err)
	}
	return nil
}
