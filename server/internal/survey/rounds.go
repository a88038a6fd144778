package survey

import (
	"sync"
	"time"
)

// rounds lets concurrent requests share one round, in which the reports of all nodes are collected. Rounds may overlap, so a request never
// waits for an earlier round that is held up by an unresponsive node.
type rounds struct {
	mu    sync.Mutex
	next  *round    // the round that has not begun yet; nil if there is none
	began time.Time // start of the last round
}

type round struct {
	done  chan struct{} // closed when lines is set
	lines []Line
}

// join returns the result of a call of collect that started after join was called. The first request of a round makes that call.
func (r *rounds) join(collect func() []Line) []Line {
	r.mu.Lock()
	if shared := r.next; shared != nil {
		r.mu.Unlock()
		<-shared.done
		return shared.lines
	}
	newRound := &round{done: make(chan struct{})}
	due := r.began.Add(roundInterval)
	defer close(newRound.done)
	r.next = newRound
	r.mu.Unlock()

	time.Sleep(time.Until(due))
	r.mu.Lock()
	r.next = nil
	r.began = time.Now()
	r.mu.Unlock()
	newRound.lines = collect()
	return newRound.lines
}
