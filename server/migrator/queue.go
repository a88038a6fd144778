package migrator

import (
	"context"
	"sync"
)

// A queue collects the next batch of the stream. One goroutine calls put, and another calls take.
type queue struct {
	filled, emptied chan struct{} // signals with a capacity of 1

	mu      sync.Mutex
	pending batch // pending.end is 0 if nothing is pending
	err     error // why no more batches will come
}

func newQueue() *queue {
	return &queue{filled: make(chan struct{}, 1), emptied: make(chan struct{}, 1)}
}

// put appends b to the next batch. Then it waits while that batch is full.
func (q *queue) put(ctx context.Context, b batch) error {
	q.mu.Lock()
	q.pending.add(b)
	q.mu.Unlock()
	signal(q.filled)
	for q.isFull() {
		if err := await(ctx, q.emptied); err != nil {
			return err
		}
	}
	return nil
}

func (q *queue) isFull() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.pending.bytes >= batchBytes
}

// fail makes take return err, once it has returned everything that was passed to put.
func (q *queue) fail(err error) {
	q.mu.Lock()
	q.err = err
	q.mu.Unlock()
	signal(q.filled)
}

// take waits for the next batch.
func (q *queue) take(ctx context.Context) (batch, error) {
	for {
		q.mu.Lock()
		b, err := q.pending, q.err
		q.pending = batch{}
		q.mu.Unlock()
		if b.end != 0 {
			signal(q.emptied)
			return b, nil
		}
		if err == nil {
			err = await(ctx, q.filled)
		}
		if err != nil {
			return batch{}, err
		}
	}
}

// signal wakes the goroutine that waits for c, or else the next goroutine to wait for it.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func await(ctx context.Context, c <-chan struct{}) error {
	select {
	case <-c:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
