// Command sbom completes the CycloneDX document that cyclonedx-gomod writes, from standard input to standard output.
//
// That tool calls the standard library pkg:golang/std@go1.N, whereas scanners know its advisories
// under pkg:golang/stdlib@1.N. It also has no supplier, and no timestamp that repeats.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"time"
)

func main() {
	date := flag.Int64("date", 0, "time of the commit, in seconds since 1970")
	flag.Parse()
	document, err := io.ReadAll(os.Stdin)
	if err == nil {
		document, err = complete(document, time.Unix(*date, 0))
	}
	if err == nil {
		_, err = os.Stdout.Write(document)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "sbom:", err)
		os.Exit(1) //nolint:forbidigo // this is main
	}
}

// object is a JSON object. It keeps the members that this command does not know.
type object = map[string]json.RawMessage

func complete(document []byte, date time.Time) ([]byte, error) {
	document = bytes.ReplaceAll(document, []byte("pkg:golang/std@go"), []byte("pkg:golang/stdlib@"))
	standardLibrary := regexp.MustCompile(`"name":\s*"std",\s*"version":\s*"go`)
	if !standardLibrary.Match(document) {
		return nil, errors.New("the document has no component std; if the tool now calls it stdlib, remove this correction")
	}
	document = standardLibrary.ReplaceAll(document, []byte(`"name":"stdlib","version":"`))
	var root, metadata object
	if err := json.Unmarshal(document, &root); err != nil {
		return nil, err
	}
	if err := json.Unmarshal(root["metadata"], &metadata); err != nil {
		return nil, fmt.Errorf("metadata: %w", err)
	}
	metadata["supplier"] = []byte(`{"name":"The rhid project"}`)
	metadata["timestamp"] = fmt.Appendf(nil, "%q", date.UTC().Format(time.RFC3339))
	var err error
	if root["metadata"], err = json.Marshal(metadata); err != nil {
		return nil, err
	}
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	err = encoder.Encode(root)
	return out.Bytes(), err
}
