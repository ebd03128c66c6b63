package cli

import (
	"strings"
	"testing"
)

func TestTableAlignsWideCharacters(t *testing.T) {
	var out strings.Builder
	table(page{Writer: &out}, "ISP LINK", [][]string{{"中国电信", "a"}, {"unicom", "b"}})
	if want := "ISP       LINK\n中国电信  a\nunicom    b\n"; out.String() != want {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}
}
