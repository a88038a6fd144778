package simulator

import (
	"context"
	"sync"

	"github.com/redraftdb/redraft/cmd/faults/internal/inject"
)

// holds implements inject.Holds. It holds a mover by blocking the call that logs the mover's next step. Any goroutine may use it.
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

// pass blocks until a mover may take a step, or alive is done.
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
