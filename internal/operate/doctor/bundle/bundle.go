// Package bundle writes a support archive without secrets.
package bundle

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"time"

	"rhid/internal/sys/secret"
)

const (
	commandTimeout = 10 * time.Second
	maxOutput      = 8 << 20
)

// Archive is a gzipped tar file. Every file passes through the removal of secrets.
type Archive struct {
	zip     *gzip.Writer
	tar     *tar.Writer
	secrets *secret.Redactor
	err     error
}

// New starts an archive from which the secrets are removed.
func New(w io.Writer, secrets *secret.Redactor) *Archive {
	zip := gzip.NewWriter(w)
	return &Archive{zip: zip, tar: tar.NewWriter(zip), secrets: secrets}
}

// clean also masks what looks secret, because the log and the journal may have records that an earlier release wrote.
func (a *Archive) clean(text string) string { return secret.RedactUnknown(a.secrets.Redact(text)) }

// AddText adds a text file.
func (a *Archive) AddText(name, text string) { a.add(name, []byte(a.clean(text))) }

// AddJSON adds a value. Only its strings are cleaned, so it stays valid whatever the secrets are.
func (a *Archive) AddJSON(name string, value any) {
	var tree any
	encoded, err := json.Marshal(value)
	if err == nil {
		decoder := json.NewDecoder(bytes.NewReader(encoded))
		decoder.UseNumber()
		err = decoder.Decode(&tree)
	}
	if err == nil {
		encoded, err = json.MarshalIndent(a.cleanTree(tree), "", "  ")
	}
	a.err = errors.Join(a.err, err)
	if err == nil {
		a.add(name, append(encoded, '\n'))
	}
}

func (a *Archive) cleanTree(tree any) any {
	switch node := tree.(type) {
	case string:
		return a.clean(node)
	case []any:
		for i := range node {
			node[i] = a.cleanTree(node[i])
		}
	case map[string]any:
		for key := range node {
			node[key] = a.cleanTree(node[key])
		}
	}
	return tree
}

// AddOutput adds what some commands print, or why they cannot run. Their words are separated by spaces.
func (a *Archive) AddOutput(ctx context.Context, name string, commands ...string) {
	var text strings.Builder
	for _, command := range commands {
		limited, cancel := context.WithTimeout(ctx, commandTimeout)
		argv := strings.Fields(command)
		output, err := exec.CommandContext(limited, argv[0], argv[1:]...).CombinedOutput()
		cancel()
		fmt.Fprintf(&text, "$ %s\n%s", command, output[:min(len(output), maxOutput)])
		if err != nil {
			fmt.Fprintln(&text, err)
		}
		fmt.Fprintln(&text)
	}
	a.AddText(name, text.String())
}

func (a *Archive) add(name string, content []byte) {
	err := a.tar.WriteHeader(&tar.Header{Name: "rhid-bundle/" + name, Mode: 0o600, Size: int64(len(content)), ModTime: time.Now()})
	if err == nil {
		_, err = a.tar.Write(content)
	}
	a.err = cmp.Or(a.err, err)
}

// Close completes the archive, and returns the first error of any call.
func (a *Archive) Close() error { return cmp.Or(a.err, a.tar.Close(), a.zip.Close()) }
