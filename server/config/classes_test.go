package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// writeIn writes a file with lines into a directory, and returns its path.
func writeIn(t *testing.T, dir, name string, lines ...string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// read reads a file and flags into a new Config.
func read(t *testing.T, path string, flags ...Flag) (*Config, Report) {
	t.Helper()
	c := New()
	r := c.NewReader()
	if err := r.File(path); err != nil {
		t.Fatal(err)
	}
	r.Flags(flags)
	return c, r.Classify()
}

func classesOf(r Report) (classes []Class) {
	for _, d := range r {
		classes = append(classes, d.Class)
	}
	return classes
}

// TestClasses checks the class of each line of small files. The same lines as flags must get the same classes.
func TestClasses(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][]Class{
		`port 7000; hz 10; hz 50; appendfsync everysec`: {InForce, Overridden, NoEffect, NoEffect},
		`appendonly no`:                                             {NoEffect},
		`appendonly no; save 60 1`:                                  {NoEffect, InForce},
		`appendonly no; save ""`:                                    {Refused, Refused},
		`save 60 1; save ""; appendonly NO`:                         {Overridden, Refused, Refused},
		`save ""; save 60 1; appendonly no`:                         {InForce, InForce, NoEffect},
		`appendonly no; save ""; appendonly yes`:                    {Overridden, InForce, InForce},
		`save ""`:                                                   {NoEffect},
		`rename-command KEYS ""; rename-command CONFIG x`:           {InForce, InForce},
		`rename-command KEYS; rename-command KEYS a b`:              {Invalid, Invalid},
		`loadmodule /a.so; sentinel monitor m 10.0.0.1 6379 2`:      {Refused, Refused},
		`slave-priority 0; cluster-replica-no-failover yes`:         {Refused, Refused},
		`slave-priority 0; replica yes`:                             {InForce, InForce},
		`hide-user-data-from-log yes; rdb-version-check strict`:     {NoEffect, InForce},
		`tls-auth-clients-user CN; unixsocketgroup a`:               {Refused, NoEffect},
		`unixsocketgroup a; unixsocket /s; cluster-databases 4`:     {Refused, InForce, NoEffect},
		`cluster-databases 4; cluster-enabled yes`:                  {Refused, InForce},
		`repl-diskless-load flushdb; bio-cpulist 1,3`:               {NoEffect, NoEffect},
		`replica-priority 10`:                                       {NoEffect},
		`replica-read-only yes`:                                     {NoEffect},
		`slave-read-only yes; replica-writes readonly`:              {InForce, InForce},
		`replica-read-only yes; cluster-enabled yes`:                {InForce, InForce},
		`cluster-announce-port 7000`:                                {Refused},
		`cluster-announce-bus-port 17000; port 7000`:                {NoEffect, InForce},
		`cluster-announce-bus-port 17000; port 0; tls-port 7000`:    {NoEffect, InForce, InForce},
		`socket-mark-id 1; tls-ciphersuites TLS_AES_256_GCM_SHA384`: {Refused, Refused},
		`gopher-enabled no; lua-replicate-commands yes`:             {NoEffect, NoEffect},
		`aof-use-rdb-preamble yes; list-max-ziplist-size 4`:         {NoEffect, InForce},
		`nosuch 1; hz fast; hz 10; appendfsync sometimes`:           {Invalid, Invalid, InForce, Invalid},
		`user a on; user b on; bind 0.0.0.0; bind 127.0.0.1`:        {InForce, InForce, Overridden, InForce},
	} {
		lines := strings.Split(text, "; ")
		var flags []Flag
		for _, line := range lines {
			words, _ := splitLine(line)
			flags = append(flags, Flag{words[0], strings.Join(words[1:], " ")})
		}
		_, file := read(t, writeIn(t, t.TempDir(), "redis.conf", lines...))
		_, given := read(t, os.DevNull, flags...)
		if !slices.Equal(classesOf(file), want) || !slices.Equal(classesOf(given), want) {
			t.Errorf("%s: want %v, got\n%s%s", text, want, file, given)
		}
		if refuses := slices.Max(want) >= Refused; refuses != (file.Err() != nil) {
			t.Errorf("%s: the error is %v", text, file.Err())
		}
	}
}

// TestWithoutEffect: a directive without effect must not change what CONFIG GET reports, and is named once.
func TestWithoutEffect(t *testing.T) {
	t.Parallel()
	path := writeIn(t, t.TempDir(), "redis.conf", "appendonly no", "appendfsync no", "replica-read-only yes", "hz 1", "hz 2", "port 1")
	c, report := read(t, path)
	if got := fmt.Sprint(c.Get("appendonly"), c.Given("appendonly"), c.Get("appendfsync"), c.Get("replica-writes")); got != "yesfalsealwaysforward" {
		t.Errorf("the values are %s", got)
	}
	if got := strings.Join(report.Ignored(), " "); got != "appendonly appendfsync replica-read-only hz" {
		t.Errorf("the directives without effect are %s", got)
	}
}

// TestProblems: all problems must be named with file, line and advice, and no password may be shown.
func TestProblems(t *testing.T) {
	t.Parallel()
	path := writeIn(t, t.TempDir(), "redis.conf", "requirepass hush", "rename-command CONFIG hush hush", "", "requirepas hush", "port many",
		"cluster-secret hush", "user a on >hush", `masterauth "hush`)
	_, report := read(t, path, Flag{"nosuch", ""})
	var problems Problems
	if !errors.As(report.Err(), &problems) || len(problems) != 5 {
		t.Fatalf("want five problems, got\n%v", report.Err())
	}
	for i, want := range []string{":2: rename-command …: argument must be a command", ":4: requirepas: Bad directive", ":5: port many: argument",
		":8: masterauth: Unbalanced", "command line: --nosuch: there is no such flag"} {
		if !strings.Contains(problems[i].Error(), want) {
			t.Errorf("got %q, want a text with %q", problems[i], want)
		}
	}
	if all := report.String() + problems.Error(); strings.Contains(all, "hush") {
		t.Errorf("a password is shown:\n%s", all)
	}
}

func TestInclude(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeIn(t, dir, "b.part", "timeout 2", "save 60 1")
	writeIn(t, dir, "a.part", "timeout 1", "port 1", "loadmodule x")
	path := writeIn(t, dir, "redis.conf", "save 900 1", "include "+dir+"/*.part", "include "+dir+"/*.none", "port 2")
	c, report := read(t, path)
	if got := c.Get("timeout") + " " + c.Get("port") + " " + c.Get("save"); got != "2 2 900 1 60 1" {
		t.Errorf("timeout, port and save are %s", got)
	}
	if err := report.Err(); err == nil || !strings.HasPrefix(err.Error(), dir+"/a.part:3: loadmodule") || strings.Contains(err.Error(), "\n") {
		t.Errorf("want one error, for the included file: %v", err)
	}
	writeIn(t, dir, "back.conf", "include "+path)
	writeIn(t, dir, "redis.conf", "include "+dir+"/back.conf", "include "+dir+"/missing")
	if err := fmt.Sprint(New().Load(path)); !strings.Contains(err, "includes itself") || !strings.Contains(err, "no such file") {
		t.Errorf("a cycle and a missing file: %s", err)
	}
}

// TestManyCycles: files that all include each other must not be read in every possible order.
func TestManyCycles(t *testing.T) {
	t.Parallel()
	const files = 6
	dir, path := t.TempDir(), ""
	for i := range files {
		path = writeIn(t, dir, fmt.Sprint(i), "include "+dir+"/*")
	}
	if _, report := read(t, path); len(report) > files*files || !strings.Contains(fmt.Sprint(report.Err()), "includes itself") {
		t.Errorf("%d lines were read, want at most %d and an error", len(report), files*files)
	}
}

// TestIncludePattern: a pattern must match the files that it matches for Redis, and must not pass over files in silence.
func TestIncludePattern(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeIn(t, dir, ".old.part", "protected-mode no")
	writeIn(t, dir, "_off.part", "port 1")
	writeIn(t, dir, "on.part", "timeout 1")
	if err := os.Symlink("closed", filepath.Join(dir, "closed")); err != nil { // not even root can read it
		t.Fatal(err)
	}
	for pattern, want := range map[string]string{
		"*.part":         "[In force In force In force] yes 1 1",
		".*.part":        "[In force In force] no 6379 0",
		"[!_]*.part":     "[In force In force] yes 6379 1",
		"*.none":         "[Accepted without effect] yes 6379 0",
		"missing/*.part": "[Accepted without effect] yes 6379 0",
		"closed/*.part":  "[Invalid] yes 6379 0",
	} {
		c, report := read(t, writeIn(t, dir, "redis.conf", "include "+dir+"/"+pattern))
		if got := fmt.Sprint(classesOf(report), " ", c.Get("protected-mode"), " ", c.Get("port"), " ", c.Get("timeout")); got != want {
			t.Errorf("%s: the classes, protected-mode, port and timeout are %s, want %s", pattern, got, want)
		}
	}
}

// TestRewriteRedisFile: after CONFIG REWRITE a file of Redis must start a node with the current values, even if an included file
// sets other ones. A second rewrite must change nothing.
func TestRewriteRedisFile(t *testing.T) {
	t.Parallel()
	for _, save := range []string{"", "30 3"} {
		dir := t.TempDir()
		part := writeIn(t, dir, "part.conf", "timeout 2", "save 60 1")
		path := writeIn(t, dir, "redis.conf", "timeout 1", "appendonly no", "hz 50", "replica-read-only yes", "include "+part)
		c, _ := read(t, path)
		if err := errors.Join(c.Set("timeout", "3"), c.Set("save", save), c.Rewrite(path)); err != nil {
			t.Fatal(err)
		}
		once, _ := os.ReadFile(path)
		again, report := read(t, path)
		if report.Err() != nil || again.Get("timeout") != "3" || again.Get("save") != save || !strings.Contains(string(once), "hz 50\n") {
			t.Errorf("the rewritten file is\n%s\n%s", once, report)
		}
		if twice, err := c.rewritten(once); err != nil || string(twice) != string(once) {
			t.Errorf("a second rewrite changed\n%s\nto\n%s\n%v", once, twice, err)
		}
	}
}

func TestReplicaReadOnly(t *testing.T) {
	t.Parallel()
	c := New()
	for _, step := range [][3]string{ // CONFIG SET, and then replica-read-only and replica-writes
		{"replica-read-only no", "no", "forward"},
		{"slave-read-only YES", "yes", "readonly"},
		{"replica-writes moved", "yes", "moved"},
		{"replica-read-only yes", "yes", "moved"},
		{"replica-read-only no", "no", "forward"},
	} {
		if err := set(c, step[0]); err != nil || c.Get("replica-read-only") != step[1] || c.Get("replica-writes") != step[2] {
			t.Errorf("%v: got %s and %s, %v", step, c.Get("replica-read-only"), c.Get("replica-writes"), err)
		}
	}
	if err := c.Set("cluster-enabled", "yes"); err != nil {
		t.Fatal(err)
	}
	if set(c, "replica-read-only no") == nil || set(c, "replica-read-only yes") != nil || c.Get("replica-writes") != "forward" {
		t.Error("in cluster mode, only replica-read-only yes may be accepted, and it must change nothing")
	}
}

// TestSetConstants: CONFIG SET must accept the current value of every parameter, and no other value of a constant.
func TestSetConstants(t *testing.T) {
	t.Parallel()
	c := New()
	for _, p := range c.Parameters() {
		if _, err := c.Changes([][]byte{[]byte(p.Name), []byte(c.Current(p))}); err != nil {
			t.Error(err)
		}
		for _, value := range append([]string{"yes", "no", "77"}, p.Values...) {
			_, err := c.Changes([][]byte{[]byte(p.Name), []byte(value)})
			if err == nil && p.Accepted != nil && value != c.Current(p) && p.Name != "replica-read-only" {
				t.Errorf("CONFIG SET %s %s is accepted, and has no effect", p.Name, value)
			}
		}
	}
}
