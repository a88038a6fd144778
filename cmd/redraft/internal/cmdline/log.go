package cmdline

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime/debug"
	"strings"
	"sync"

	"github.com/redraftdb/redraft/cmd/redraft/daemon"
	"github.com/redraftdb/redraft/server/config"
)

// OpenLog creates the node's logger, which writes in the text format of log/slog. The output goes to the file named by the logfile
// parameter, or to out if that is not set. OpenLog also logs a warning about directives that have no effect.
func (l *Line) OpenLog(out io.Writer) error {
	if path := l.Node.Config.Get("logfile"); path != "" {
		file := &logFile{path: path, crashes: daemon.Detached()}
		if _, err := file.Write(nil); err != nil {
			return fmt.Errorf("logfile: %w%s", err, config.Advice(err, "--logfile"))
		}
		out = file
	}
	l.Node.LogLevel = new(slog.LevelVar)
	l.Node.Log = NewLog(out, l.Node.LogLevel)
	if names := l.Directives.Ignored(); len(names) > 0 {
		l.Node.Log.Warn("some directives of the configuration have no effect; the same command with --check-config says why",
			"directives", strings.Join(names, " "))
	}
	return nil
}

// NewLog returns a log in the format of a node's log. It drops the lines below level.
func NewLog(out io.Writer, level slog.Leveler) *slog.Logger {
	return slog.New(slog.NewTextHandler(out, &slog.HandlerOptions{Level: level, ReplaceAttr: redisLevel}))
}

// redisLevel renames the level in a log message to the name that the loglevel parameter uses.
func redisLevel(groups []string, a slog.Attr) slog.Attr {
	level, ok := a.Value.Any().(slog.Level)
	if len(groups) > 0 || a.Key != slog.LevelKey || !ok {
		return a
	}
	name := "error"
	switch {
	case level < slog.LevelInfo-1:
		name = "debug"
	case level < slog.LevelInfo:
		name = "verbose"
	case level < slog.LevelWarn:
		name = "notice"
	case level < slog.LevelError:
		name = "warning"
	}
	return slog.String(a.Key, name)
}

// logFile appends to a file. It opens the file for each line, so log rotation can rename the file at any time.
type logFile struct {
	path    string
	crashes bool // send Go's crash reports to the file; for a process without a standard error
	mu      sync.Mutex
}

// Write appends a line.
func (l *logFile) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f, err := os.OpenFile(l.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o640)
	if err != nil {
		return 0, err
	}
	if l.crashes {
		_ = debug.SetCrashOutput(f, debug.CrashOptions{}) // duplicates f, so f may be closed; on error, the old crash output stays
	}
	n, err := f.Write(line)
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	return n, err
}
