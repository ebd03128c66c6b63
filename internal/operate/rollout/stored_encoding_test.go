package rollout

import (
	"testing"

	"rhid/internal/config"
)

func TestStoredRevisionInGBKIsConverted(t *testing.T) {
	const gbk = "\xb1\xb1\xbe\xa9"
	for _, tt := range []struct {
		isData       bool
		stored, want string // Without want, the file stays as it is.
	}{
		{false, "# " + gbk + "\r\ndescription: " + gbk + "\r\n", "# 北京\r\ndescription: 北京\r\n"},
		{false, "description: 正常 # " + gbk, ""},
		{false, "\xff\xfea\x00:\x00 \x00\x17\x53", ""},
		{true, "10.0.0.0/8," + gbk, "10.0.0.0/8,北京"},
		{true, "# " + gbk + "\n10.0.0.0/8,正常", ""},
		{true, "### " + gbk + " {{.Cluster}}", "### 北京 {{.Cluster}}"},
		{true, "{{/*\n" + gbk + " */}}正常", ""},
		{true, "\x00\x00\xab\xcd\xefMaxMind.com", ""},
	} {
		files := []config.Source{{Content: []byte(tt.stored)}}
		fetched := &Fetched{Sources: files}
		if tt.isData {
			fetched = &Fetched{Data: files}
		}
		if tt.want == "" {
			tt.want = tt.stored
		}
		if err := fetched.convertStoredText(); err != nil || string(files[0].Content) != tt.want {
			t.Errorf("%q: got %q, %v; want %q", tt.stored, files[0].Content, err, tt.want)
		}
	}
}
