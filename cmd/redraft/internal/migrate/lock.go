package migrate

import (
	"context"
	"errors"
	"time"
)

// lockChannel is a Pub/Sub channel on the old server. A run subscribes to it to keep other runs away, because they would end its pause and
// replace the login that it gives the old server. Unlike a key, a subscription changes no data, and ends when the process is killed.
const lockChannel = "redraft-migrate"

// lockWait is how long lock waits for the old server to notice that another run has exited.
const lockWait = time.Second

var errLocked = errors.New("another redraft migrate is working on the old server. Stop it first; CLIENT LIST TYPE pubsub there shows its address")

// lock returns errLocked if another run has the lock. If the old server refuses Pub/Sub, lock succeeds without excluding other runs.
func (m *migration) lock(ctx context.Context) (unlock func(), err error) {
	subscriber := newConn(&m.Sides, m.Sides.Source)
	_, err = subscriber.do(ctx, "SUBSCRIBE", lockChannel)
	if err == nil {
		err = m.awaitOnlySubscriber(ctx)
	}
	if err != nil && !isReply(err) {
		subscriber.close()
		return nil, err
	}
	return subscriber.close, nil
}

func (m *migration) awaitOnlySubscriber(ctx context.Context) error {
	for giveUp := time.Now().Add(lockWait); ; {
		n, err := countSubscribers(ctx, m.old, lockChannel)
		if err != nil || n <= 1 {
			return err
		}
		if time.Now().After(giveUp) {
			return errLocked
		}
		if err := sleep(ctx, retryPause); err != nil {
			return err
		}
	}
}
