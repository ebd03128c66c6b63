package rollout

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"

	"rhid/internal/config"
	"rhid/internal/config/strict"
)

// convertStoredText converts those files of a stored revision to UTF-8 that would be refused today. That is no guess: only a
// release up to 0.11.0 can have stored such a file, and it ran the file as GB 18030.
func (f *Fetched) convertStoredText() error {
	convert := func(sources []config.Source, isMisencoded func([]byte) bool) error {
		for i, source := range sources {
			if !isMisencoded(source.Content) {
				continue
			}
			text, err := simplifiedchinese.GB18030.NewDecoder().Bytes(bytes.TrimPrefix(source.Content, []byte("\ufeff")))
			if err != nil {
				return fmt.Errorf("converting %s to UTF-8: %w", source.Path, err)
			}
			sources[i].Content = text
		}
		return nil
	}
	if err := convert(f.Sources, strict.IsMisencoded); err != nil {
		return err
	}
	return convert(f.Data, isMisencodedData)
}

// isMisencodedData reports whether a template or a DNS client file has bytes that are not UTF-8 outside its comments.
func isMisencodedData(content []byte) bool {
	if bytes.IndexByte(content, 0) >= 0 { // This is UTF-16, or a MaxMind database.
		return false
	}
	if bytes.Contains(content, []byte("{{")) {
		return config.CheckTemplateEncoding(content) != nil
	}
	for line := range bytes.Lines(content) {
		if row, _, _ := bytes.Cut(line, []byte("#")); !utf8.Valid(row) {
			return true
		}
	}
	return false
}
