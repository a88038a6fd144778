package config

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// TestLoadModule checks the classes of a loadmodule line and of its arguments, and the parameters that they set, in files and as flags.
func TestLoadModule(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		lines   string
		classes []Class
		values  string
	}{
		{"loadmodule ./modules/redisjson/rejson.so; loadmodule librejson.dylib; loadmodule /x/vset.so", []Class{InForce, InForce, InForce}, ""},
		{"loadmodule /opt/redis-stack/lib/redisgears.so v8-plugin-path x; loadmodule rejson.so", []Class{Refused, InForce}, ""},
		{"loadmodule /rejson.so/other.so", []Class{Refused}, ""},
		{"loadmodule redisearch.Linux-x86_64.2.10.so MAXSEARCHRESULTS 10000 default_dialect 2 MAXEXPANSIONS 7",
			[]Class{InForce, InForce, InForce, InForce}, "search-max-search-results 10000 search-default-dialect 2 search-max-prefix-expansions 7"},
		{"loadmodule redisearch.so MAXAGGREGATERESULTS -1", []Class{InForce, InForce}, "search-max-aggregate-results 2147483648"},
		{"loadmodule redisearch.so NOGC GC_POLICY fork _NUMERIC_COMPRESS true SEARCH_THREADS 3",
			[]Class{InForce, NoEffect, NoEffect, NoEffect, NoEffect}, "search-no-gc yes search-_numeric-compress yes search-threads 3"},
		{"loadmodule redisearch.so NOSUCH 1 DEFAULT_DIALECT 9 TIMEOUT", []Class{InForce, Invalid, Invalid, Invalid}, ""},
		{"search-timeout 5; loadmodule redisearch.so TIMEOUT 6", []Class{InForce, InForce, Overridden}, "search-timeout 5"},
		{"loadmodule redisearch.so TIMEOUT 6; search-timeout 5", []Class{InForce, Overridden, InForce}, "search-timeout 5"},
		{"loadmodule redisbloom.so ERROR_RATE 0.001 INITIAL_SIZE 400 CF_MAX_EXPANSIONS 8", []Class{InForce, InForce, InForce, InForce},
			"bf-error-rate 0.001 bf-initial-size 400 cf-initial-size 1024 cf-max-expansions 8"},
		{"loadmodule redistimeseries.so RETENTION_POLICY 20 CHUNK_TYPE UNCOMPRESSED DUPLICATE_POLICY LAST OSS_GLOBAL_PASSWORD hush",
			[]Class{InForce, InForce, InForce, InForce, NoEffect}, "ts-retention-policy 20 ts-encoding uncompressed ts-duplicate-policy last"},
	} {
		lines := strings.Split(c.lines, "; ")
		var flags []Flag
		for _, line := range lines {
			name, value, _ := strings.Cut(line, " ")
			flags = append(flags, Flag{name, value})
		}
		check := func(config *Config, report Report) {
			if !slices.Equal(classesOf(report), c.classes) || strings.Contains(report.String(), "hush") {
				t.Errorf("%s: want %v, got\n%s", c.lines, c.classes, report)
				return
			}
			for pair := range slices.Chunk(strings.Fields(c.values), 2) {
				if got := config.Get(pair[0]); got != pair[1] {
					t.Errorf("%s: %s is %s, want %s", c.lines, pair[0], got, pair[1])
				}
			}
		}
		check(read(t, writeIn(t, t.TempDir(), "redis.conf", lines...)))
		check(read(t, os.DevNull, flags...))
	}
}

// TestRewriteKeepsLoadModule: CONFIG REWRITE must leave the line alone, and still save a new value for one of its arguments.
func TestRewriteKeepsLoadModule(t *testing.T) {
	t.Parallel()
	const line = "loadmodule redisbloom.so INITIAL_SIZE 400 ERROR_RATE 0.001"
	path := writeIn(t, t.TempDir(), "redis.conf", line)
	c, _ := read(t, path)
	if err := c.Set("bf-initial-size", "100"); err != nil {
		t.Fatal(err)
	}
	if err := c.Rewrite(path); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(path)
	if want := line + "\n" + rewriteMark + "\nbf-initial-size 100\n"; err != nil || string(text) != want {
		t.Errorf("got %q (%v), want %q", text, err, want)
	}
	if c, _ := read(t, path); c.Get("bf-initial-size") != "100" || c.Get("bf-error-rate") != "0.001" {
		t.Errorf("after a restart, the size is %s and the rate %s", c.Get("bf-initial-size"), c.Get("bf-error-rate"))
	}
}
