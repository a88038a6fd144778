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

// OpenLog creates the node's logger. The output goes to the file named by the logfile parameter, or to out if that is not set. OpenLog also
// logs a warning about directives that have no effect.
func (l *Line) OpenLog(out io.Writer) error {
	if path := l.Node.Config.Get("logfile"); path != "" {
		file := &logFile{path: path, crashes: daemon.Detached()}
		if _, err := file.Write(nil); err != nil {
			return fmt.Errorf("logfile: %w%s", err, config.Advice(err, "--logfile"))
		}
		out = file
	}
	l.Node.LogLevel = new(slog.LevelVar)
	l.Node.Log = l.Style().Logger(out, l.Node.LogLevel)
	if names := l.Directives.Ignored(); len(names) > 0 {
		l.Node.Log.Warn("some directives of the configuration have no effect; the same command with --check-config says why",
			"directives", strings.Join(names, " "))
	}
	return nil
}

// NewLog returns a log in the default format of a node's log. It drops the lines below level.
func NewLog(out io.Writer, level slog.Leveler) *slog.Logger {
	return newLogStyle(config.New()).Logger(out, level)
}

// ErrorStyle returns the style for the errors of a command line that Parse has rejected without returning a Line. Only the flags count.
func ErrorStyle(args []string) *LogStyle {
	l := newLine()
	_ = l.parseFlags(newFlags(l), args) // the flags before a mistake are enough
	l.Node.Config.NewReader().Flags(l.flags)
	return l.Style()
}

// Style returns the style of the node's log. The first call takes it from the configuration. From then on, it follows CONFIG SET.
func (l *Line) Style() *LogStyle {
	if l.style == nil {
		l.style = newLogStyle(l.Node.Config)
	}
	return l.style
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
