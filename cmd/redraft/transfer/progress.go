package transfer

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"
)

const progressEvery = 2 * time.Second

// progress writes lines for the user. Any goroutine may use it.
type progress struct {
	keys  atomic.Int64 // that the present step has visited
	bytes atomic.Int64 // that were copied since the start

	mu    sync.Mutex
	out   io.Writer
	step  string // empty while there is nothing to report
	total int64  // keys that the step is expected to visit
	began time.Time
}

// say writes a line.
func (p *progress) say(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, _ = fmt.Fprintf(p.out, format+"\n", args...)
}

// begin begins a step that visits about total keys.
func (p *progress) begin(step string, total int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.step, p.total, p.began = step, total, time.Now()
	p.keys.Store(0)
}

// start reports on the present step from time to time, until stop is called.
func (p *progress) start() (stop func()) {
	done := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.Tick(progressEvery); ; {
			select {
			case now := <-tick:
				if line := p.line(now); line != "" {
					p.say("%s", line)
				}
			case <-done:
				return
			}
		}
	})
	return func() {
		close(done)
		running.Wait()
	}
}

// line describes the present step. It is empty if there is none, or if it has only just begun.
func (p *progress) line(now time.Time) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	keys, seconds := p.keys.Load(), now.Sub(p.began).Seconds()
	if p.step == "" || seconds < 1 {
		return ""
	}
	line := fmt.Sprintf("%s: %d of about %d keys, %.0f keys/s", p.step, keys, max(keys, p.total), float64(keys)/seconds)
	if bytes := p.bytes.Load(); bytes > 0 {
		line += fmt.Sprintf(", %.1f MB copied", float64(bytes)/1e6)
	}
	if keys > 0 && keys < p.total {
		left := time.Duration(seconds*float64(p.total-keys)/float64(keys)+1) * time.Second
		line += fmt.Sprintf(", about %v left", left)
	}
	return line
}
