// Package liblog passes the log lines of HashiCorp's libraries on to log/slog.
//
// The libraries take a logger of the type [hclog.Logger]. [New] makes one that writes to a slog.Logger at debug level, with the
// library's name in front of each message. Their warnings and errors are mostly about events that are normal in a cluster, and package
// cluster logs those events itself. A few disk failures are known only to the libraries, so this package logs its own warning for them. It
// also logs a notice when a leader steps down for lack of a majority.
package liblog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// repeatAfter is the minimum time before the same warning is logged again.
const repeatAfter = time.Minute

// New returns a logger for a library. Each message begins with name. Loggers derived from it with Named, ResetNamed and With share its
// record of recent warnings, so they do not repeat each other's warnings.
func New(to *slog.Logger, name string) hclog.Logger {
	return &logger{to: to, name: name, recent: &recentMessages{last: map[string]time.Time{}}}
}

// logger implements hclog.Logger.
type logger struct {
	to      *slog.Logger
	name    string
	implied []any // attributes of every line
	recent  *recentMessages
}

// recentMessages remembers when each warning was last written.
type recentMessages struct {
	mu   sync.Mutex
	last map[string]time.Time
}

// repeated reports whether msg was written within repeatAfter. If not, it notes that msg is written now.
func (r *recentMessages) repeated(msg string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if now.Sub(r.last[msg]) < repeatAfter {
		return true
	}
	r.last[msg] = now
	return false
}

func (l *logger) Log(level hclog.Level, msg string, args ...any) {
	text := warning(msg)
	if text != "" && !slices.ContainsFunc(args, isMissing) && !l.recent.repeated(text) {
		l.to.Warn(text, l.attributes(args)...)
	}
	if msg == "failed to contact quorum of nodes, stepping down" { // at most once per term; explains the election that follows
		l.to.Info("this node gives up its leadership, because no majority of the voters has answered within heartbeat-timeout")
	}
	if l.enabled(level) {
		l.to.Log(context.Background(), slogLevel(level), l.name+": "+msg, l.attributes(args)...)
	}
}

// warning returns the warning for a library's message that an operator has to see. For any other message it returns "".
func warning(msg string) string {
	const advice = ": check the disk, and the permissions of the data directory"
	switch msg {
	case "failed to get log", "failed to get log entry", "failed to get previous log":
		return "an entry of the log cannot be read" + advice
	case "failed to scan snapshot directory", "failed to read metadata":
		return "a snapshot cannot be read" + advice
	case "failed to delete old segment":
		return "an old file of the log cannot be deleted" + advice
	case "rotate error":
		return "a new file of the log cannot be created" + advice
	case "failed to get last vote term", "failed to get last vote candidate":
		return "this node's last vote cannot be read" + advice
	}
	return ""
}

// isMissing reports whether an argument of a log line is the error for an entry or a file that is not there. That is normal: a follower
// may need an entry that only the snapshot has, and an old snapshot may have just been deleted.
func isMissing(arg any) bool {
	err, ok := arg.(error)
	return ok && (errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, fs.ErrNotExist))
}

// attributes returns the implied attributes and args, with errors and the library's formatted values as text.
func (l *logger) attributes(args []any) []any {
	out := append(make([]any, 0, len(l.implied)+len(args)), l.implied...)
	for _, a := range args {
		switch a := a.(type) {
		case hclog.Format:
			if len(a) > 0 {
				out = append(out, fmt.Sprintf(fmt.Sprint(a[0]), a[1:]...))
			}
		case error:
			out = append(out, a.Error())
		default:
			out = append(out, a)
		}
	}
	return out
}

func slogLevel(level hclog.Level) slog.Level {
	if level == hclog.Trace {
		return slog.LevelDebug - 4
	}
	return slog.LevelDebug
}

func (l *logger) enabled(level hclog.Level) bool {
	return l.to.Enabled(context.Background(), slogLevel(level))
}

func (l *logger) Trace(msg string, args ...any) { l.Log(hclog.Trace, msg, args...) }
func (l *logger) Debug(msg string, args ...any) { l.Log(hclog.Debug, msg, args...) }
func (l *logger) Info(msg string, args ...any)  { l.Log(hclog.Info, msg, args...) }
func (l *logger) Warn(msg string, args ...any)  { l.Log(hclog.Warn, msg, args...) }
func (l *logger) Error(msg string, args ...any) { l.Log(hclog.Error, msg, args...) }

func (l *logger) IsTrace() bool { return l.enabled(hclog.Trace) }
func (l *logger) IsDebug() bool { return l.enabled(hclog.Debug) }
func (l *logger) IsInfo() bool  { return l.enabled(hclog.Info) }
func (l *logger) IsWarn() bool  { return l.enabled(hclog.Warn) }
func (l *logger) IsError() bool { return l.enabled(hclog.Error) }

func (l *logger) ImpliedArgs() []any { return l.implied }
func (l *logger) Name() string       { return l.name }

func (l *logger) With(args ...any) hclog.Logger {
	child := *l
	child.implied = l.attributes(args)
	return &child
}

// Named returns a logger whose messages begin with both names, with a dot between them.
func (l *logger) Named(name string) hclog.Logger { return l.ResetNamed(l.name + "." + name) }

func (l *logger) ResetNamed(name string) hclog.Logger {
	named := *l
	named.name = name
	return &named
}

// SetLevel does nothing: the handler of the slog.Logger decides what is written.
func (l *logger) SetLevel(hclog.Level) {}

func (l *logger) GetLevel() hclog.Level { return hclog.NoLevel }

// StandardLogger returns a logger for code that does not use log levels. Its lines are logged at debug level.
func (l *logger) StandardLogger(*hclog.StandardLoggerOptions) *log.Logger {
	return slog.NewLogLogger(l.to.Handler(), slog.LevelDebug)
}

func (l *logger) StandardWriter(o *hclog.StandardLoggerOptions) io.Writer {
	return l.StandardLogger(o).Writer()
}
