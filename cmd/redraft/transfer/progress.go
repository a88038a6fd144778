package transfer

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// progress writes lines for the user. Any goroutine may use it, but only one may call begin and end.
type progress struct {
	keys  atomic.Pointer[meter.Meter] // counts the keys that the current step has visited; nil between steps
	stop  func()                      // stops the reports on the current step
	bytes atomic.Int64                // bytes copied since the start

	mu  sync.Mutex
	out io.Writer
}

// say writes a line. The line may quote an error or a name from another server, so control characters are replaced.
func (p *progress) say(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, _ = fmt.Fprintln(p.out, resp.OneLine(fmt.Sprintf(format, args...)))
}

// begin starts a step that visits about total keys, and reports on it from time to time. It first ends the previous step.
func (p *progress) begin(step string, total int64) {
	p.end()
	m := meter.New(total, "keys")
	p.keys.Store(m)
	p.stop = m.Report(func(r meter.Reading) { p.say("%s", p.line(step, r)) })
}

// end ends the current step, if there is one, and returns how many keys it has visited.
func (p *progress) end() (keys int64) {
	m := p.keys.Swap(nil)
	if m == nil {
		return 0
	}
	p.stop()
	return m.At(time.Now()).Done
}

// visited counts keys that the current step has visited.
func (p *progress) visited(keys int) {
	if m := p.keys.Load(); m != nil {
		m.Add(int64(keys))
	}
}

// line describes the progress of a step.
func (p *progress) line(step string, r meter.Reading) string {
	line := fmt.Sprintf("%s: %v, %.0f keys/s", step, r, float64(r.Done)/r.Elapsed.Seconds())
	if bytes := p.bytes.Load(); bytes > 0 {
		line += ", " + meter.Size(bytes) + " copied"
	}
	return line
}
