package simulator

import (
	"context"
	"sync"

	"github.com/redraftdb/redraft/cmd/faults/internal/inject"
)

// holds implements inject.Holds. A mover waits within the call that logs its next step. Any goroutine may use it.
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
	if one := h.armed[step]; one != nil {
		close(one.released)
		delete(h.armed, step)
	}
	return nil
}

// pass returns when a mover may take a step, or when alive has ended.
func (h *holds) pass(alive context.Context, step string, mover *inject.HeldMover) {
	h.mu.Lock()
	one := h.armed[step]
	isFirst := one != nil && one.mover == nil
	if isFirst {
		one.mover = mover
	}
	h.mu.Unlock()
	if isFirst {
		select {
		case <-one.released:
		case <-alive.Done():
		}
	}
}
