package mover

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/ownership"
)

const (
	// stepTimeout is how long a step is retried. Large items get more time.
	stepTimeout = 5 * time.Second
	// slowestBytesPerSecond is the assumed rate at which a slow group receives and applies a large item. It determines the extra time.
	slowestBytesPerSecond = 1 << 20
)

var (
	errNotLeader  = errors.New("this node no longer leads the group")
	errOutOfSpace = errors.New("it is out of memory or disk space")
	errBusy       = errors.New("it is not ready for the slots")
)

// A replyError is an error reply to an item.
type replyError string

func (e replyError) Error() string { return string(e) }

// propose performs a step: it proposes items to a group, and returns their replies without the RESP type byte. Every item of a move is safe
// to apply twice, so propose retries while the outcome is unknown or an item replies Busy.
func (m *Mover) propose(ctx context.Context, step Step, group int, items ...[]byte) (replies []string, err error) {
	m.progress.update(func(p *Progress) { p.Step = step })
	m.report.step(ctx, m.Progress)
	if m.c.BeforeStep != nil {
		m.c.BeforeStep(step)
	}
	m.holdAt(ctx, step)
	ctx, cancel := context.WithTimeout(ctx, stepTimeout+time.Duration(size(items)/slowestBytesPerSecond)*time.Second)
	defer cancel()
	replies, err = m.retry(ctx, group, items)
	if err != nil {
		return nil, fmt.Errorf("step %s in group %d: %w", step, group, err)
	}
	return replies, nil
}

// retry proposes items until they succeed, the error is permanent, or ctx ends.
func (m *Mover) retry(ctx context.Context, group int, items [][]byte) ([]string, error) {
	for failures := 0; ; failures++ {
		if !m.c.Leads() {
			return nil, errNotLeader
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		replies, err := m.proposeFitting(ctx, group, items)
		if err == nil && slices.ContainsFunc(replies, isBusy) {
			err = errBusy
		}
		if err == nil || !isRetryable(err) {
			return replies, err
		}
		if ctxErr := sleep(ctx, waitAfter(failures, urgentWait)); ctxErr != nil {
			return replies, err
		}
	}
}

func isBusy(reply string) bool { return answerOf(reply) == ownership.Busy }

func isRetryable(err error) bool {
	if replyErr, ok := errors.AsType[replyError](err); ok {
		return strings.HasPrefix(string(replyErr), "TRYAGAIN") // a part of an upload is missing
	}
	return !errors.Is(err, errOutOfSpace) && !errors.Is(err, clustermap.ErrNoGroup)
}

// proposeFitting proposes the items together if they fit into an entry, and otherwise one after the other. An item that is too large is
// uploaded in parts. Each call uses new upload IDs, so the item that completes an upload is proposed only once.
func (m *Mover) proposeFitting(ctx context.Context, group int, items [][]byte) (replies []string, err error) {
	if size(items) <= m.c.MaxItem() {
		return m.tryPropose(ctx, group, items...)
	}
	for _, item := range items {
		var reply []string
		err := m.c.Machine.ProposeInParts("move-"+rand.Text(), item, m.c.MaxItem(), func(part []byte) (err error) {
			reply, err = m.tryPropose(ctx, group, part)
			return err
		})
		if err != nil {
			return nil, err
		}
		replies = append(replies, reply...)
	}
	return replies, nil
}

// tryPropose calls Config.Propose. Each item of a move answers with one line. An error reply becomes a replyError.
func (m *Mover) tryPropose(ctx context.Context, group int, items ...[]byte) ([]string, error) {
	answer, _, err := m.c.Propose(ctx, group, items...)
	var spaceErr interface{ OutOfSpace() bool }
	if errors.As(err, &spaceErr) && spaceErr.OutOfSpace() {
		return nil, errOutOfSpace
	}
	if err != nil {
		return nil, err
	}
	replies := strings.FieldsFunc(string(answer), func(r rune) bool { return r == '\r' || r == '\n' })
	if len(replies) != len(items) {
		return nil, fmt.Errorf("%d items got the replies %.100q", len(items), answer)
	}
	for i, line := range replies {
		switch {
		case strings.HasPrefix(line, "-OOM"):
			return nil, errOutOfSpace
		case line[0] == '-':
			return nil, replyError(line[1:])
		}
		replies[i] = line[1:]
	}
	return replies, nil
}

// expectOK is like propose, but returns an error unless every item answers OK.
func (m *Mover) expectOK(ctx context.Context, step Step, group int, items ...[]byte) error {
	replies, err := m.propose(ctx, step, group, items...)
	for _, reply := range replies {
		if answerOf(reply) != ownership.OK {
			return unexpected(step, group, reply)
		}
	}
	return err
}

func unexpected(step Step, group int, reply string) error {
	return fmt.Errorf("step %s in group %d: the answer is %s", step, group, reply)
}

func answerOf(reply string) ownership.Answer {
	answer, _ := ownership.ParseStatus(reply)
	return answer
}

// changeMap performs a step that changes the cluster map.
func (m *Mover) changeMap(ctx context.Context, step Step, change clustermap.Step) error {
	_, err := m.propose(ctx, step, 0, fsm.ChangeMap(clustermap.Do(change)))
	return err
}

// catchUp returns when this node's machine of a group has applied everything that was committed before the call.
func (m *Mover) catchUp(ctx context.Context, group int) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := m.c.WaitLinearizable(ctx, group); err != nil {
		return fmt.Errorf("reading the state of group %d: %w", group, err)
	}
	return nil
}

func size(items [][]byte) (bytes int) {
	for _, item := range items {
		bytes += len(item)
	}
	return bytes
}
