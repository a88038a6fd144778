package migrator

import (
	"strings"
	"testing"
)

func TestFormatsOf(t *testing.T) {
	for server, want := range map[string]Formats{
		"redis 6.2.14": {"9", "6.2"},
		"redis 7.0.15": {"10", "7.0"},
		"redis 7.2.5":  {"11", "7.0"},
		"redis 7.4.0":  {"12", "7.4"},
		"redis 8.4.1":  {"12", "7.4"},
		"redis 8.6.1":  {"13", "7.4"},
		"redis 8.6.3":  {"13", "8.6"},
		"redis 8.10.0": {"13", "8.6"},
		"valkey 8.1.0": {"11", "7.0"},
		"valkey 9.1.2": {"80", "7.4"},
	} {
		product, version, _ := strings.Cut(server, " ")
		if got := FormatsOf(product, version); got != want {
			t.Errorf("%s: got %v, want %v", server, got, want)
		}
	}
}
