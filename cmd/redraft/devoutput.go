package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
)

// devOutput writes the lines of dev and of its nodes, each with the name of its process in front. If the nodes start with log-format json,
// every line is a JSON object instead, and the name is in its field "process". Any goroutine may use a devOutput.
type devOutput struct {
	style *cmdline.LogStyle

	mu   sync.Mutex
	to   io.Writer
	last time.Time // when the last line was written
}

func newDevOutput(to io.Writer, style *cmdline.LogStyle) *devOutput {
	return &devOutput{style: style, to: to}
}

// line writes one line of the named process.
func (o *devOutput) line(name, text string) {
	switch {
	case !o.style.IsJSON():
		o.write(fmt.Sprintf("%-5s | %s\n", name, text))
	case strings.HasPrefix(text, `{"`) && json.Valid([]byte(text)):
		o.write(`{"process":"` + name + `",` + text[1:] + "\n")
	default: // a line of dev itself, or a part of a node's crash report
		o.line(name, o.asJSON(slog.LevelInfo, text))
	}
}

// asJSON returns a message of dev in the format of the nodes, without a line break. The style must be JSON.
func (o *devOutput) asJSON(level slog.Level, text string, attrs ...slog.Attr) string {
	var line strings.Builder
	o.style.Logger(&line, level).LogAttrs(context.Background(), level, text, attrs...)
	return strings.TrimSuffix(line.String(), "\n")
}

func (o *devOutput) write(text string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, _ = io.WriteString(o.to, text)
	o.last = time.Now()
}

// relay writes the lines of a node, whatever their length, until its output ends.
func (o *devOutput) relay(name string, output io.Reader) {
	lines := bufio.NewReader(output)
	for {
		text, err := lines.ReadString('\n')
		if text != "" {
			o.line(name, strings.TrimSuffix(text, "\n"))
		}
		if err != nil {
			return
		}
	}
}

// table writes rows whose attributes have the same keys. In JSON, each row is a message.
func (o *devOutput) table(rows [][]slog.Attr) {
	if o.style.IsJSON() {
		for _, row := range rows {
			o.line("dev", o.asJSON(slog.LevelInfo, "a node is running", row...))
		}
		return
	}
	for line := range strings.Lines(formatTable(rows)) {
		o.line("dev", strings.TrimSuffix(line, "\n"))
	}
}

// fail returns the result of dev, given the error that has stopped it, or nil. In JSON, it writes the error to stderr itself.
func (o *devOutput) fail(stderr io.Writer, err error) error {
	if err == nil || !o.style.IsJSON() {
		return err
	}
	newDevOutput(stderr, o.style).line("dev", o.asJSON(slog.LevelError, err.Error()))
	return &cli.ExitError{Status: 1}
}

// quietFor returns the time since the last line.
func (o *devOutput) quietFor() time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	return time.Since(o.last)
}
