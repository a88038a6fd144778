package groups

import (
	"context"
	"errors"
	"sync"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/output"
)

// frameBuffers holds the buffers for serving one frame. They are reused unless the outcome of the log entry is unknown.
type frameBuffers struct {
	frame forward.Frame
	out   *output.Buffer
	local []any
}

// forwardedMost is the largest size of the replies to a frame, in bytes. The connection between nodes takes no more.
const forwardedMost = 64 << 20

// forwardedPool holds frameBuffers that are not in use. Each of them is used by one goroutine at a time.
type forwardedPool struct{ pool sync.Pool }

func (p *forwardedPool) get() *frameBuffers {
	if f, ok := p.pool.Get().(*frameBuffers); ok {
		return f
	}
	f := &frameBuffers{out: output.New(2, nil)}
	f.out.OverLimit = func(bytes int64) bool { return bytes > forwardedMost }
	return f
}

func (p *forwardedPool) put(f *frameBuffers) {
	clear(f.frame.Items)
	f.frame.Items, f.local = f.frame.Items[:0], f.local[:0]
	f.out.Reset()
	f.out.Errors, f.out.Times = 0, f.out.Times[:0]
	p.pool.Put(f)
}

// HandleForward serves a frame that another node has sent because it believes that this node leads. It
// proposes the items to the group number and returns the encoded answer. It never forwards them again. from is
// the ID of the sending node, which the connection has authenticated. b belongs to the call, and if the
// outcome is unknown, to the log entry. HandleForward returns nil if the outcome is unknown, or the replies are too long. From
// fsm.LevelFailover on, the sender then gets the outcome and the replies from its own log.
func (s *Set) HandleForward(ctx context.Context, number int, from string, b []byte) []byte {
	defer panics.Catch(s.node.Fatal, nil)
	f := s.forwards.get()
	a := forward.Answer{Outcome: forward.NotApplied}
	g, err := s.readFrame(&f.frame, b, number, from)
	if err != nil {
		if !errors.Is(err, ErrNoCopy) {
			s.node.Log.Warn("a forwarded frame was refused", "from", s.node.NodeName(from), "error", err)
		}
		a.Request = f.frame.Request
		s.forwards.put(f)
		return a.Append(nil)
	}
	f.out.SetProtocol(int(f.frame.Protocol))
	ctx, cancel := context.WithTimeout(ctx, s.node.Settings.RequestTimeout())
	defer cancel()
	a = g.propose(ctx, &f.frame, f.out, &f.local)
	if a.Outcome == forward.Uncertain {
		return nil // the log entry may still use f
	}
	if f.out.Overflowed {
		s.forwards.put(f)
		return nil
	}
	answer := a.Append(make([]byte, 0, len(a.Replies)+32))
	s.forwards.put(f)
	return answer
}

// The reasons why a node refuses a request for a group.
var (
	errFrameFrom = errors.New("its origin is not the node that sent it, or its group not the one asked for")
	ErrNoCopy    = errors.New("this node has no copy of the group, or has not caught up with it")
)

// readFrame decodes a frame and checks it, including its items, because an item that cannot be
// applied would stop every node.
func (s *Set) readFrame(f *forward.Frame, b []byte, number int, from string) (*Copy, error) {
	if err := f.Decode(b); err != nil {
		return nil, err
	}
	if f.Group != number || f.Node != from {
		return nil, errFrameFrom
	}
	if !s.node.Ready.Load() {
		return nil, core.ErrNotReady
	}
	g := s.Hosted(number)
	if g == nil {
		return nil, ErrNoCopy
	}
	for _, item := range f.Items {
		if err := g.Machine.CheckItem(item); err != nil {
			return nil, err
		}
	}
	return g, nil
}
