package cmdline

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/redraftdb/redraft/server/config"
)

// logged returns the line for a warning at a fixed time.
func logged(t *testing.T, line, timestamp, text string, args ...any) string {
	t.Helper()
	var out strings.Builder
	h := newLogStyle(config.New()).Logger(&out, slog.LevelInfo).Handler()
	h.(logHandler).SetFormats(line, timestamp)
	r := slog.NewRecord(time.Date(2027, 1, 2, 3, 4, 5, 6e6, time.UTC), slog.LevelWarn, text, 0)
	r.Add(args...)
	if err := h.WithAttrs([]slog.Attr{slog.Int("group", 1)}).Handle(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(out.String(), `"pid":`+strconv.Itoa(os.Getpid()), `"pid":7`)
}

func TestLogFormats(t *testing.T) {
	const pairs = ` group=1 after=1.5s error="no disk" peer.up=true`
	pid := strconv.Itoa(os.Getpid())
	for f, want := range map[formats]string{
		{"logfmt", "iso8601"}:      `time=2027-01-02T03:04:05.006Z level=warning msg="a problem"` + pairs,
		{"logfmt", "legacy"}:       `time="02 Jan 2027 03:04:05.006" level=warning msg="a problem"` + pairs,
		{"legacy", "legacy"}:       pid + `:S 02 Jan 2027 03:04:05.006 # a problem` + pairs,
		{"legacy", "milliseconds"}: pid + `:S 1798859045006 # a problem` + pairs,
		{"json", "iso8601"}: `{"pid":7,"role":"replica","timestamp":"2027-01-02T03:04:05.006Z","level":"warning","message":"a problem",` +
			`"group":1,"after":"1.5s","error":"no disk","peer.up":true}`,
	} {
		got := logged(t, f.line, f.timestamp, "a problem", "after", 1500*time.Millisecond, "error", errors.New("no disk"),
			slog.Group("peer", "up", true))
		if got != want+"\n" {
			t.Errorf("%v:\ngot  %swant %s", f, got, want)
		}
	}
}

// TestJSONKeysAreUnique: an attribute must not hide a field of the line, as the feature level would hide the level of the message.
func TestJSONKeysAreUnique(t *testing.T) {
	got := logged(t, "json", "iso8601", "m", "level", 12, "pid", os.Getpid(), "group", 2)
	if !strings.HasSuffix(got, `"level":"warning","message":"m","group":1,"level_":12,"group_":2}`+"\n") {
		t.Error(got)
	}
}

// FuzzLogLine: whatever a message contains, it must be one line, and valid JSON with log-format json.
func FuzzLogLine(f *testing.F) {
	f.Add("\"\\\n\r\x00\x1b<\u2028", math.NaN())
	f.Add("\xff\xc0\xed\xa0\x80", math.Inf(-1))
	f.Add("", 1e300)
	f.Fuzz(func(t *testing.T, text string, number float64) {
		args := []any{"key " + text, text, "bytes", []byte(text), "error", errors.New(text), "list", []string{text}, "number", number,
			"nil", (*os.PathError)(nil), "channel", make(chan int)}
		for _, format := range []string{"legacy", "logfmt", "json"} {
			if line := logged(t, format, "iso8601", text, args...); strings.IndexAny(line, "\r\n") != len(line)-1 {
				t.Errorf("%s: %q is not one line", format, line)
			}
		}
		line := logged(t, "json", "iso8601", text, args...)
		var object struct{ Message, Bytes, Error string }
		err := json.Unmarshal([]byte(line), &object)
		want := string([]rune(text))
		if err != nil || !utf8.ValidString(line) || object.Message != want || object.Bytes != want || object.Error != want {
			t.Errorf("%q: %v", line, err)
		}
	})
}

// TestPlainFollowsStyle: text beside the log must stay as it is until the log becomes JSON.
func TestPlainFollowsStyle(t *testing.T) {
	var out strings.Builder
	style := newLogStyle(config.New())
	w := style.Plain(&out, slog.LevelError)
	_, _ = fmt.Fprint(w, "redraft: one\n")
	logHandler{style: style}.SetFormats("json", "iso8601")
	_, _ = fmt.Fprint(w, "redraft: two\nredraft: three\n")
	lines := strings.Split(out.String(), "\n")
	if len(lines) != 4 || lines[0] != "redraft: one" || !strings.HasSuffix(lines[2], `"level":"error","message":"three"}`) {
		t.Errorf("got %q", lines)
	}
}
