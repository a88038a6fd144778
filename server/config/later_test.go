package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
)

// TestEachNameOnce: a constant that stays in the table would hide a parameter of the same name.
func TestEachNameOnce(t *testing.T) {
	t.Parallel()
	c := New()
	for _, p := range c.Parameters() {
		for _, name := range p.Names() {
			if found, _ := c.Lookup(name); found != p {
				t.Errorf("%s is declared twice", name)
			}
		}
	}
}

// TestPrimaryauth: Valkey's name must set masterauth. A pattern must not show it, because exporters hide passwords by name.
func TestPrimaryauth(t *testing.T) {
	t.Parallel()
	c, _ := read(t, writeIn(t, t.TempDir(), "valkey.conf", `primaryauth "pw"`, "primaryuser repl"))
	if got := fmt.Sprint(c.Get("masteruser"), c.Match([][]byte{[]byte("*auth")}), c.Match([][]byte{[]byte("primaryauth")})); got !=
		"repl[masterauth pw] [primaryauth pw]" {
		t.Errorf("got %s", got)
	}
}

// TestEncodingsOfFiles: a file must mean the same however an editor has saved it, also after CONFIG REWRITE.
func TestEncodingsOfFiles(t *testing.T) {
	t.Parallel()
	const plain = "# comment\nrequirepass pw\ntimeout 1\n"
	wide := strings.Join(strings.Split(plain, ""), "\x00")
	for _, text := range []string{
		"\ufeff" + plain, strings.ReplaceAll(plain, "\n", "\r"), strings.ReplaceAll(plain, "\n", "\r\n"),
		"# comment\r\ufeffrequirepass pw\rtimeout 1\n", "\xff\xfe" + wide + "\x00", "\xfe\xff\x00" + wide,
	} {
		path, c := filepath.Join(t.TempDir(), "redis.conf"), New()
		if err := errors.Join(os.WriteFile(path, []byte(text), 0o600), c.Load(path), c.Set("timeout", "2"), c.Rewrite(path)); err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		c, report := read(t, path)
		if c.Get("requirepass") != "pw" || c.Get("timeout") != "2" || len(report) != 2 || report[1].Source != path+":3" {
			t.Errorf("%q:\n%s", text, report)
		}
	}
}

// clusterAtLevel is a Cluster with a feature level, and without settings.
type clusterAtLevel uint64

func (clusterAtLevel) Setting(string) (string, bool)     { return "", false }
func (l clusterAtLevel) FeatureLevels() (uint64, uint64) { return uint64(l), fsm.NewestLevel }

func TestCheckLevel(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		level       clusterAtLevel
		name, value string
		refused     bool
	}{
		{8, "redis-version", "8.6", true}, {8, "repl-redis-version", "8.6", true}, {8, "repl-redis-version", "7.4", false},
		{9, "redis-version", "8.6", false}, {0, "masteruser", "own", false},
	} {
		c := New()
		c.ReplicatedFrom(test.level)
		changes, err := c.Changes([][]byte{[]byte(test.name), []byte(test.value)})
		if err != nil {
			t.Fatal(err)
		}
		if err = c.CheckLevel(changes); (err != nil) != test.refused || err != nil && !strings.Contains(err.Error(), "needs feature level 9") {
			t.Errorf("%v: got %v", test, err)
		}
	}
}
