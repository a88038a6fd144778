package info

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestInfoValueStaysOneLine(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	s := section{title: "T", fields: []field{{"id", func(*view) string { return "a\r\nrole:slave\u0085é\xff" }}}}
	s.write(&b, nil)
	if b.String() != "# T\r\nid:a  role:slave é \r\n" || !utf8.ValidString(b.String()) {
		t.Errorf("got %q", b.String())
	}
}
