package config

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
)

func TestConfigFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "redis.conf")
	file := func(lines ...string) error {
		if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
			t.Fatal(err)
		}
		return New().Load(path)
	}
	c := New()
	text := "# comment\n\nport 7000\nbind 127.0.0.1 -::1\nrequirepass \"a \\\"b\\\" \\x41\"\nsave 900 1\n  save 300 10\nreplicaof 10.0.0.1 6379\nlogfile ''\nMAXCLIENTS 12\n"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := c.Load(path); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"port": "7000", "bind": "127.0.0.1 -::1", "requirepass": `a "b" A`, "save": "900 1 300 10",
		"join": "10.0.0.1:6379", "logfile": "", "maxclients": "12"} {
		if got := c.Get(name); got != want {
			t.Errorf("parameter %s is %q, want %q", name, got, want)
		}
	}
	if !c.Given("port") || c.Given("timeout") {
		t.Error("Given must be true exactly for the parameters in the file")
	}
	if !slices.Contains(c.InitialSettings(), fsm.Setting{Name: "requirepass", Value: `a "b" A`}) {
		t.Errorf("the initial settings are %q, want one for requirepass", c.InitialSettings())
	}
	if err := file("port 7000", "nosuch 1"); !errors.Is(err, ErrUnknownParameter) || !strings.Contains(err.Error(), ":2:") {
		t.Errorf("an unknown directive: %v, want an error with its line number", err)
	}
	if err := file("port"); err == nil {
		t.Error("a directive without arguments was accepted")
	}
	if err := file(`requirepass "abc`); !errors.Is(err, errQuotes) {
		t.Errorf("an open quote: %v", err)
	}
	if err := file(`requirepass "abc"d`); !errors.Is(err, errQuotes) {
		t.Errorf("a quote inside a word: %v", err)
	}
	if err := file("appendonly no", `save ""`); err == nil || !strings.Contains(err.Error(), "appendonly yes") {
		t.Errorf("the file of a cache: %v", err)
	}
}
