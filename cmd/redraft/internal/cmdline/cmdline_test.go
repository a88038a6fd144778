package cmdline

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/server/config"
)

// noEnvironment is an environment without variables.
func noEnvironment(string) string { return "" }

// TestJoinWords tests typical command lines of redis-server, in which the value of a flag can have several words.
func TestJoinWords(t *testing.T) {
	for _, c := range []struct{ in, want []string }{
		{[]string{"--port", "1"}, []string{"--port=1"}},
		{[]string{"--port=1", "file"}, []string{"--port=1", "file"}},
		{[]string{"file", "--port", "1"}, []string{"file", "--port=1"}},
		{[]string{"--save", "900", "1", "300", "10", "--port", "1"}, []string{"--save=900 1 300 10", "--port=1"}},
		{[]string{"--save", ""}, []string{"--save="}},
		{[]string{"--bind", "127.0.0.1", "-::1"}, []string{"--bind=127.0.0.1 -::1"}},
		{[]string{"--replicaof", "host", "6379"}, []string{"--replicaof=host 6379"}},
		{[]string{"--slaveof", "no", "one", "--replica"}, []string{"--slaveof=no one", "--replica=yes"}},
		{[]string{"--join", "host:6379", "file"}, []string{"--join=host:6379", "file"}},
		{[]string{"--replica", "--port", "1"}, []string{"--replica=yes", "--port=1"}},
		{[]string{"--replica", "no"}, []string{"--replica=no"}},
		{[]string{"--requirepass", "--x"}, []string{"--requirepass=--x"}},
		{[]string{"--port"}, []string{"--port"}},
		{[]string{"--restore", "path", "--unknown", "x"}, []string{"--restore", "path", "--unknown", "x"}},
		{[]string{"--", "--port", "1"}, []string{"--", "--port", "1"}},
	} {
		if got := joinWords(c.in, config.New()); !slices.Equal(got, c.want) {
			t.Errorf("%q: got %q, want %q", c.in, got, c.want)
		}
	}
}

// TestFlagsWin: flags must override the file. Repeated lines or flags must be combined, but not lines with flags.
func TestFlagsWin(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "redis.conf")
	text := "# a comment\nport 7000\nsave 900 1\nsave 300 10\nrequirepass \"a b\"\nreplicaof other 6379\nslave-serve-stale-data yes\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := Parse([]string{file, "--port", "7001", "--DIR", dir}, noEnvironment)
	if err == nil {
		t.Error("the flag --DIR was accepted, but flags must be in lower case")
	}
	l, err := Parse([]string{file, "--port", "7001", "--dir", dir, "--hash-max-ziplist-entries", "9"}, noEnvironment)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"port": "7001", "save": "900 1 300 10", "requirepass": "a b", "join": "other:6379",
		"dir": dir, "bind": "127.0.0.1 -::1", "hash-max-listpack-entries": "9"} {
		if got := l.Node.Config.Get(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	if l.Node.Process.ConfigFile != file {
		t.Errorf("the configuration file is %q, want %q", l.Node.Process.ConfigFile, file)
	}
	l, err = Parse([]string{file, "--save", "60", "1", "--save", "30 2"}, noEnvironment)
	if err != nil || l.Node.Config.Get("save") != "60 1 30 2" {
		t.Errorf("save: %q, %v", l.Node.Config.Get("save"), err)
	}
	l, err = Parse([]string{file, "--save", ""}, noEnvironment)
	if err != nil || l.Node.Config.Get("save") != "" {
		t.Errorf("save: %q, %v", l.Node.Config.Get("save"), err)
	}
}

// TestProfile: a profile must set all timeouts. A timeout that is given must override the profile's value, and all values must be
// consistent.
func TestProfile(t *testing.T) {
	for _, c := range []struct{ args, want string }{ // heartbeat, election, lease, commit
		{"", "300 300 300 4"},
		{"--profile lan", "300 300 300 4"},
		{"--profile wan", "1500 1500 1000 20"},
		{"--profile wan --commit-timeout 7", "1500 1500 1000 7"},
		{"--profile wan --heartbeat-timeout 2000", "2000 2000 1000 20"},
		{"--heartbeat-timeout 100", "100 300 100 4"},
		{"--heartbeat-timeout 500", "500 500 300 4"},
		{"--profile wan --lease-timeout 1500", "1500 1500 1500 20"},
		{"--profile moon", "--profile moon"},
		{"--election-timeout 200", "election-timeout: at least heartbeat-timeout"},
		{"--profile wan --lease-timeout 1600", "lease-timeout: at most heartbeat-timeout"},
	} {
		l, err := Parse(strings.Fields(c.args), noEnvironment)
		if err != nil {
			if !strings.Contains(err.Error(), c.want) {
				t.Errorf("flags %q: got error %v, want one with %s", c.args, err, c.want)
			}
			continue
		}
		var got []string
		for _, name := range []string{"heartbeat-timeout", "election-timeout", "lease-timeout", "commit-timeout"} {
			got = append(got, l.Node.Config.Get(name))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("flags %q: the timeouts are %s, want %s", c.args, got, c.want)
		}
		if l.Node.Config.Given("heartbeat-timeout") != strings.Contains(c.args, "--heartbeat-timeout") {
			t.Errorf("flags %q: Given returned the wrong value for heartbeat-timeout", c.args)
		}
	}
}

// TestRepeatedUser: each --user must define a user, with or without quotes around its words.
func TestRepeatedUser(t *testing.T) {
	l, err := Parse([]string{"--user", "default off", "--user", "app", "on", "-get", "--port", "1"}, noEnvironment)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := l.Node.Config.Get("user"), "default off\napp on -get"; got != want {
		t.Errorf("user is %q, want %q", got, want)
	}
}

// TestWallClock: the clock must have the offset that the variable contains, or that is in the file that it names.
func TestWallClock(t *testing.T) {
	noon := time.Date(2024, 2, 29, 12, 0, 0, 0, time.UTC)
	now := func() time.Time { return noon }
	file := filepath.Join(t.TempDir(), "offset")
	fromFile := wallClock(file, now)
	for _, c := range []struct {
		name string
		got  func() time.Time
		file string
		want time.Duration
	}{
		{"unset", wallClock("", now), "", 0},
		{"ahead", wallClock("1h", now), "", time.Hour},
		{"behind", wallClock("-90m", now), "", -90 * time.Minute},
		{"missing file", fromFile, "", 0},
		{"file", fromFile, "1h\n", time.Hour},
		{"changed file", fromFile, "-1h", -time.Hour},
		{"file without a duration", fromFile, "noon", 0},
	} {
		if c.file != "" {
			if err := os.WriteFile(file, []byte(c.file), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got := c.got().Sub(noon); got != c.want {
			t.Errorf("%s: the offset is %v, want %v", c.name, got, c.want)
		}
	}
}

// TestSecretFromEnvironment: the variable must count only if no parameter gives a secret.
func TestSecretFromEnvironment(t *testing.T) {
	environment := func(name string) string { return map[string]string{config.SecretVariable: "variable"}[name] }
	for args, want := range map[string]string{"": "variable", "--cluster-secret flag": "flag", "--cluster-secret-file path": ""} {
		l, err := Parse(strings.Fields(args), environment)
		if err != nil {
			t.Fatal(err)
		}
		if got := l.Node.Config.Get("cluster-secret"); got != want {
			t.Errorf("%q: the secret is %q, want %q", args, got, want)
		}
	}
}

func TestMaintenanceVariable(t *testing.T) {
	for value, want := range map[string]string{"on": "yes", "True": "yes", "": "no", "off": "no", "false": "no", "later": "error"} {
		line, err := Parse(nil, func(name string) string { return map[string]string{maintenanceVariable: value}[name] })
		got := "error"
		if err == nil {
			got = line.Node.Config.Get("maintenance")
		}
		if got != want {
			t.Errorf("%q gives %s, want %s", value, got, want)
		}
	}
}

// TestPasswordVariable: the variable counts like a flag, unless requirepass is set in another way.
func TestPasswordVariable(t *testing.T) {
	t.Parallel()
	environment := func(name string) string { return map[string]string{config.PasswordVariable: "variable"}[name] }
	for args, want := range map[string]string{"": "variable", "--requirepass flag": "flag", "--requirepass=": ""} {
		line, err := Parse(strings.Fields(args), environment)
		if err != nil {
			t.Fatal(err)
		}
		if c := line.Node.Config; c.Get("requirepass") != want || !c.Given("requirepass") {
			t.Errorf("with %q, the password is %q, want %q", args, c.Get("requirepass"), want)
		}
	}
}
