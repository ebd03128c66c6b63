package haproxy

import (
	"encoding/csv"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// FuzzCSVReader requires the records of encoding/csv, and an error where that has one.
func FuzzCSVReader(f *testing.F) {
	for _, seed := range []string{
		statsText, "", "\n\r\n", "a,,b\r\n,\nc\r", "a,\"b,\"\"c\"\"\",d\ne\n", "a,\"b\n\nc\"\nd", "a\"b\nc\n", "\"a",
		strings.Repeat("a", 20<<10) + ",b\nc\n",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if strings.Count(text, ",") >= mostColumns {
			return
		}
		standard := csv.NewReader(strings.NewReader(text))
		standard.FieldsPerRecord = -1
		own := newCSVReader(strings.NewReader(text))
		for {
			want, wantErr := standard.Read()
			got, err := own.read()
			if (err == nil) != (wantErr == nil) || errors.Is(err, io.EOF) != errors.Is(wantErr, io.EOF) {
				t.Fatalf("got the error %v, want %v", err, wantErr)
			}
			if err != nil {
				return
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Fatalf("a record differs (-want +got):\n%s", diff)
			}
		}
	})
}
