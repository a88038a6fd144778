package simulator

import (
	"context"
	"sync"

	"github.com/redraftdb/redraft/cmd/faults/internal/inject"
)

// holds implements inject.Holds. A mover is the goroutine that moves slots to another group. To hold a mover before a step, holds blocks
// the call that logs the step. Any goroutine may use a holds value.
type holds struct {
	mu    sync.Mutex
	armed map[string]*hold // by step
}

type hold struct {
	mover    *inject.HeldMover // nil until a mover has arrived
	released chan struct{}
}

func (h *holds) Arm(step string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.armed == nil {
		h.armed = map[string]*hold{}
	}
	h.armed[step] = &hold{released: make(chan struct{})}
	return nil
}

func (h *holds) Held(step string) *inject.HeldMover {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.armed[step].mover
}

func (h *holds) Release(step string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if armed := h.armed[step]; armed != nil {
		close(armed.released)
		delete(h.armed, step)
	}
	return nil
}

// pass blocks the first mover that reaches an armed step, until the step is released or alive is done. Other movers pass at once.
func (h *holds) pass(alive context.Context, step string, mover *inject.HeldMover) {
	h.mu.Lock()
	armed := h.armed[step]
	isFirst := armed != nil && armed.mover == nil
	if isFirst {
		armed.mover = mover
	}
	h.mu.Unlock()
	if isFirst {
		select {
		case <-armed.released:
		case <-alive.Done():
		}
	}
}
