package cmdline

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"math"
	"os"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/redraftdb/redraft/server/resp"
)

// iso8601 is the layout in which package slog writes a time as text.
const iso8601 = "2006-01-02T15:04:05.000Z07:00"

// A message is the content of one line of the log.
type message struct {
	time   time.Time
	level  slog.Level
	text   string
	leader bool        // the node is the leader
	attrs  []slog.Attr // without groups
}

// format returns the line, including its line break.
func (m *message) format(f formats) []byte {
	switch f.line {
	case "json":
		return m.asJSON(f.timestamp)
	case "legacy":
		return m.asLegacy(f.timestamp)
	}
	return m.asLogfmt(f.timestamp)
}

// timestamp returns the time in one of the formats of log-timestamp-format.
func (m *message) timestamp(format string) string {
	switch format {
	case "legacy":
		return m.time.Format("02 Jan 2006 15:04:05.000")
	case "milliseconds":
		return strconv.FormatInt(m.time.UnixMilli(), 10)
	}
	return m.time.Format(iso8601)
}

// levelName returns the name of a level, as in the loglevel parameter, and the character that stands for it in the log of Redis.
func levelName(level slog.Level) (name string, mark byte) {
	switch {
	case level < slog.LevelInfo-1:
		return "debug", '.'
	case level < slog.LevelInfo:
		return "verbose", '-'
	case level < slog.LevelWarn:
		return "notice", '*'
	case level < slog.LevelError:
		return "warning", '#'
	}
	return "error", '#'
}

// asLogfmt returns the line in the text format of package slog.
func (m *message) asLogfmt(timestampFormat string) []byte {
	var line bytes.Buffer
	line.WriteString("time=" + quoteIfNeeded(m.timestamp(timestampFormat)) + " ")
	r := slog.NewRecord(time.Time{}, m.level, m.text, 0) // the handler leaves out a zero time
	r.AddAttrs(m.attrs...)
	_ = slog.NewTextHandler(&line, &slog.HandlerOptions{ReplaceAttr: renameLevel}).Handle(context.Background(), r) // a Buffer does not fail
	return line.Bytes()
}

func renameLevel(_ []string, a slog.Attr) slog.Attr {
	if level, ok := a.Value.Any().(slog.Level); ok && a.Key == slog.LevelKey {
		name, _ := levelName(level)
		return slog.String(a.Key, name)
	}
	return a
}

// asLegacy returns the line in the format of Redis, followed by the attributes.
func (m *message) asLegacy(timestampFormat string) []byte {
	role := 'S'
	if m.leader {
		role = 'M'
	}
	_, mark := levelName(m.level)
	line := fmt.Appendf(nil, "%d:%c %s %c %s", os.Getpid(), role, m.timestamp(timestampFormat), mark, resp.OneLine(m.text))
	for _, a := range m.attrs {
		line = fmt.Appendf(line, " %s=%s", quoteIfNeeded(a.Key), quoteIfNeeded(valueText(a.Value)))
	}
	return append(line, '\n')
}

func quoteIfNeeded(text string) string {
	isSpecial := func(r rune) bool {
		return r == ' ' || r == '=' || r == '"' || r == utf8.RuneError || !unicode.IsPrint(r)
	}
	if text == "" || strings.ContainsFunc(text, isSpecial) {
		return strconv.Quote(text)
	}
	return text
}

// asJSON returns an object with the five fields that Valkey writes, followed by the attributes. Many parsers reject or drop a repeated key,
// so a repeated key gets an underscore after it. An attribute that repeats both a key and its value is left out.
func (m *message) asJSON(timestampFormat string) []byte {
	role := "replica"
	if m.leader {
		role = "primary"
	}
	level, _ := levelName(m.level)
	fields := []slog.Attr{slog.Int("pid", os.Getpid()), slog.String("role", role), slog.String("timestamp", m.timestamp(timestampFormat)),
		slog.String("level", level), slog.String("message", m.text)}
	var members []string
	written := map[string]string{}
	for _, a := range append(fields, m.attrs...) {
		key, value := a.Key, jsonValue(a.Value)
		for written[key] != "" && written[key] != value {
			key += "_"
		}
		if written[key] == "" {
			written[key] = value
			members = append(members, jsonString(key)+":"+value)
		}
	}
	return []byte("{" + strings.Join(members, ",") + "}\n")
}

// jsonValue returns a number or a boolean as such, and anything else as a string.
func jsonValue(v slog.Value) string {
	switch v.Kind() {
	case slog.KindInt64, slog.KindUint64, slog.KindBool:
		return v.String()
	case slog.KindFloat64:
		if f := v.Float64(); !math.IsNaN(f) && !math.IsInf(f, 0) {
			return v.String()
		}
	}
	return jsonString(valueText(v))
}

// jsonString quotes text. Bytes that are not UTF-8 become U+FFFD.
func jsonString(text string) string {
	var quoted strings.Builder
	encoder := json.NewEncoder(&quoted)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(text) // cannot fail for a string
	return strings.TrimSuffix(quoted.String(), "\n")
}

// valueText returns a value as an operator would read it, such as 1.5s for a duration.
func valueText(v slog.Value) string {
	switch value := v.Any().(type) {
	case time.Time:
		return value.Format(iso8601)
	case []byte:
		return string(value)
	default:
		return fmt.Sprintf("%+v", value)
	}
}
