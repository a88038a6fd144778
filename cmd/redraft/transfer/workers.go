package transfer

import (
	"context"
	"sync"
)

// workers runs functions in a limited number of goroutines. The first function that fails cancels the others.
type workers struct {
	ctx     context.Context
	cancel  context.CancelCauseFunc
	limit   chan struct{} // has an element for each running function
	running sync.WaitGroup
}

// newWorkers returns a pool of workers, and the context that their functions get. The caller has to call wait.
func newWorkers(ctx context.Context, limit int) (*workers, context.Context) {
	w := &workers{limit: make(chan struct{}, limit)}
	w.ctx, w.cancel = context.WithCancelCause(ctx)
	return w, w.ctx
}

// start waits until the limit allows it, and then runs task in a goroutine. After an error it does nothing.
func (w *workers) start(task func(context.Context) error) {
	w.limit <- struct{}{}
	if w.ctx.Err() != nil {
		<-w.limit
		return
	}
	w.running.Go(func() {
		w.fail(task(w.ctx))
		<-w.limit
	})
}

// fail cancels all functions, unless err is nil.
func (w *workers) fail(err error) {
	if err != nil {
		w.cancel(err)
	}
}

// wait waits for all functions, and returns the first error.
func (w *workers) wait() error {
	defer w.cancel(nil)
	w.running.Wait()
	return context.Cause(w.ctx)
}

// inParallel calls task for each item, in at most limit goroutines at a time, and waits for them. The first call that fails cancels the
// others, and its error is returned.
func inParallel[T any](ctx context.Context, items []T, limit int, task func(context.Context, T) error) error {
	w, _ := newWorkers(ctx, limit)
	for _, item := range items {
		w.start(func(ctx context.Context) error { return task(ctx, item) })
	}
	return w.wait()
}
