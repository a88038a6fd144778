package lua

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/reply"
)

var rewrite = flag.Bool("rewrite", false, "write the replies of redis-server into the transcripts in testdata")

// show defines a Lua function that formats values without loss. It uses few functions of the standard libraries.
// The definition has a single line, so that the code of each case is on line 2 and error messages contain that
// number.
const show = `local show; do ` +
	`local function text(s) return '"' .. string.gsub(s, '.', function(c) local b = string.byte(c) ` +
	`if b < 32 or b > 126 or b == 34 or b == 92 then return string.format('\\x%02x', b) end end) .. '"' end ` +
	`local function one(v, depth) ` +
	`local t = type(v) ` +
	`if t == 'nil' or t == 'boolean' then return v == nil and 'nil' or v and 'true' or 'false' end ` +
	`if t == 'number' then ` +
	`if v ~= v then return 'nan' elseif v == 1/0 then return 'inf' elseif v == -1/0 then return '-inf' ` +
	`elseif v == 0 and 1/v < 0 then return '-0' else return string.format('%.17g', v) end end ` +
	`if t == 'string' then return text(v) end ` +
	`if v == cjson.null then return 'null' end ` +
	`if t ~= 'table' then return t end ` +
	`if depth > 20 then return '...' end ` +
	`local parts = {} ` +
	`for k, e in pairs(v) do parts[#parts + 1] = one(k, depth + 1) .. '=' .. one(e, depth + 1) end ` +
	`table.sort(parts) ` +
	`return '{' .. table.concat(parts, ' ') .. '}' end ` +
	`function show(ok, ...) local parts = {ok and 'ok' or 'error'} ` +
	`for i = 1, select('#', ...) do parts[#parts + 1] = one((select(i, ...)), 0) end ` +
	`return table.concat(parts, ' ') end end`

// sourceOfCase returns a script that runs body and returns its results, formatted by show.
func sourceOfCase(body string) string {
	return show + "\nreturn show(pcall(function() " + body + " end))"
}

// evaluate runs a case on our engine and returns its result.
func evaluate(t testing.TB, e *Engine, limits Limits, body string) string {
	s, err := Compile([]byte(sourceOfCase(body)), true)
	if err != nil {
		t.Fatal(err)
	}
	var out reply.Recorder
	e.Run(s, Call{Host: &fakeHost{}, Limits: limits}, &out)
	text, err := strconv.Unquote(strings.TrimSuffix(out.String(), "\n"))
	if err != nil {
		return out.String()
	}
	return text
}

// runTranscript passes each case to answer and returns the transcript with the results. A case is a line of Lua;
// below it, after a tab, is the reply of redis-server. Empty lines and those that begin with -- are comments.
func runTranscript(text string, answer func(body string) string) string {
	var out bytes.Buffer
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		switch {
		case strings.HasPrefix(line, "\t"):
		case line == "" || strings.HasPrefix(line, "--"):
			fmt.Fprintln(&out, line)
		default:
			fmt.Fprintf(&out, "%s\n\t%s\n", line, answer(line))
		}
	}
	return out.String()
}

// eachTranscript runs a subtest for each transcript in testdata.
func eachTranscript(t *testing.T, run func(t *testing.T, path, text string)) {
	paths, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatal("no transcripts", err)
	}
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			run(t, path, string(text))
		})
	}
}

// compareTranscripts reports the cases whose replies differ.
func compareTranscripts(t *testing.T, want, got string) {
	t.Helper()
	w, g := strings.Split(want, "\n"), strings.Split(got, "\n")
	if len(w) != len(g) {
		t.Fatalf("got %d lines, want %d", len(g), len(w))
	}
	for i := range w {
		if w[i] != g[i] {
			t.Errorf("line %d: %s\n want %s\n  got %s", i+1, w[i-1], w[i], g[i])
		}
	}
}

// TestTranscripts checks that our engine replies as in the transcripts.
func TestTranscripts(t *testing.T) {
	t.Parallel()
	e := NewEngine()
	eachTranscript(t, func(t *testing.T, _, text string) {
		got := runTranscript(text, func(body string) string { return evaluate(t, e, newest(), body) })
		compareTranscripts(t, text, got)
	})
}

// TestTranscriptsOfRedis checks that the transcripts contain what redis-server replies.
func TestTranscriptsOfRedis(t *testing.T) {
	t.Parallel()
	client := startRedis(t)
	eachTranscript(t, func(t *testing.T, path, text string) {
		got := runTranscript(text, func(body string) string {
			if err := client.ScriptFlush(t.Context()).Err(); err != nil { // resets the interpreter, and so what the previous case has changed
				t.Fatal(err)
			}
			answer, err := client.Eval(t.Context(), sourceOfCase(body), nil).Text()
			if err != nil {
				return err.Error()
			}
			return answer
		})
		if *rewrite {
			if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
			return
		}
		compareTranscripts(t, text, got)
	})
}

// TestLibraryLimits checks that library functions stop at the limits on steps and memory. They process tables that
// contain the same table many times, a very large index, and long values.
func TestLibraryLimits(t *testing.T) {
	t.Parallel()
	e := NewEngine()
	wide := `local t = 'x'; for i = 1, 15 do t = {t, t, t, t, t, t, t, t} end; `
	for _, body := range []string{
		wide + `return cjson.encode(t)`,
		wide + `return cmsgpack.pack(t)`,
		`cjson.encode_sparse_array(true, 0); return cjson.encode({[2147483646] = 1})`,
		`return cjson.encode(string.rep('\1', 5000000))`,
		`return cjson.decode('[' .. string.rep('[1],', 300000) .. '1]')`,
		`return cjson.decode('[' .. string.rep('{},', 300000) .. '1]')`,
		`return cmsgpack.unpack('\221\0\255\255\255' .. string.rep('\128', 1000000))`,
		`return cmsgpack.unpack('\220\255\255' .. string.rep('\129\206\0\63\0\0\1', 65535))`,
		`local s, t = string.rep('x', 100000), {}; for i = 1, 8000 do t[i] = struct.pack('sssss', s, s, s, s, s) end`,
		`local t = {}; while true do t[#t + 1] = cjson.new() end`,
	} {
		got := evaluate(t, e, Limits{Steps: 5_000_000, Memory: 16 << 20}, body)
		if !strings.Contains(got, errTooLarge) && !strings.Contains(got, errTooLong) {
			t.Errorf("%s\ngot %.200s, want an error about a limit", body, got)
		}
	}
}
