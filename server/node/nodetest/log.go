package nodetest

import (
	"strings"
	"sync"
)

// tailLines is how many lines of each node's log a failed test prints.
const tailLines = 20

// logTail keeps the last lines of a log. Any goroutine may use it.
type logTail struct {
	mu    sync.Mutex
	lines []string
}

// Write adds one line.
func (l *logTail) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines[max(0, len(l.lines)+1-tailLines):], string(line))
	return len(line), nil
}

func (l *logTail) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Join(l.lines, "")
}
