package harness

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"syscall"
)

// A fakeProcess delivers signals to a command that runs in the process of the test. Any goroutine may use it.
type fakeProcess struct {
	ctx  context.Context // ends when the command has exited, or must exit immediately
	exit context.CancelFunc

	mu       sync.Mutex
	handlers map[chan<- os.Signal][]os.Signal
	kill     func() error // kills the command immediately
}

func newFakeProcess() *fakeProcess {
	p := &fakeProcess{handlers: map[chan<- os.Signal][]os.Signal{}}
	p.ctx, p.exit = context.WithCancel(context.Background())
	p.kill = func() error {
		p.exit()
		return nil
	}
	return p
}

// onKill sets the function that kills the command. The default cancels ctx, which does not suit a node: the node would take that as a
// request for an orderly shutdown.
func (p *fakeProcess) onKill(kill func() error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.kill = kill
}

// notify implements cli.Env.Notify.
func (p *fakeProcess) notify(c chan<- os.Signal, signals ...os.Signal) (stop func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.handlers[c] = signals
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.handlers, c)
	}
}

// untilSignal implements subcommands.Program.UntilSignal. Any SIGTERM or SIGINT after the first is ignored.
func (p *fakeProcess) untilSignal() context.Context {
	ctx, end := context.WithCancelCause(p.ctx)
	signals := make(chan os.Signal, 1)
	p.notify(signals, syscall.SIGTERM, syscall.SIGINT)
	go func() {
		select {
		case s := <-signals:
			end(fmt.Errorf("signal %v", s))
		case <-ctx.Done():
		}
	}()
	return ctx
}

// signal passes a signal to the handlers of the command. Without a handler, the signal kills the command.
func (p *fakeProcess) signal(s os.Signal) error {
	if p.ctx.Err() != nil {
		return os.ErrProcessDone
	}
	if s != os.Kill && s != syscall.SIGTERM && s != syscall.SIGINT {
		return fmt.Errorf("the signal %q needs harness.Processes", s)
	}
	p.mu.Lock()
	handled := false
	kill := p.kill
	for c, signals := range p.handlers {
		if slices.Contains(signals, s) {
			handled = true
			select {
			case c <- s:
			default:
			}
		}
	}
	p.mu.Unlock()
	if handled {
		return nil
	}
	return kill()
}
