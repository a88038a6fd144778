package server

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestInfoValueStaysOneLine(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	section := infoSection{title: "T", fields: []infoField{{"id", func(*view) string { return "a\r\nrole:slave\u0085é\xff" }}}}
	if section.write(&b, nil); b.String() != "# T\r\nid:a  role:slave é \r\n" || !utf8.ValidString(b.String()) {
		t.Errorf("got %q", b.String())
	}
}
