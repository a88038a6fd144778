package remote

import (
	"context"
	"errors"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/pubsub"
)

const (
	startTimeout  = 400 * time.Millisecond  // for a request that the member answers at once; SUBSCRIBE waits for it
	answerTimeout = 1500 * time.Millisecond // for other requests, in addition to openTime
	maxSlowdown   = 4                       // these timeouts grow by up to this factor while all members fail
	retryPause    = 100 * time.Millisecond  // the pause after each member has failed once
)

var (
	errGap      = errors.New("the member no longer has the messages")
	errDoubtful = errors.New("the member has no contact with a leader of the group")
	errOutdated = errors.New("the request is out of date")
)

// A Fetcher gets the messages of a group from its members, whenever the Cursor does not follow this node's own copy. All fields are
// required.
type Fetcher struct {
	Group  int
	Cursor *Cursor
	Hub    *pubsub.Hub
	// Members returns the nodes to ask, the likely leader first. exists is false once the group is gone; they are then its last members.
	Members func() (ids []string, exists bool)
	// Ask sends a request to Backlog.Answer on a node.
	Ask func(ctx context.Context, id string, request []byte) ([]byte, error)
	// WantsEvents reports whether a subscriber of this node may be meant to get the group's keyspace events.
	WantsEvents func() bool
	// Deliver passes a message to the subscribers.
	Deliver func(fsm.Publication)
	// Patience returns how long the members may fail before Disconnect is called.
	Patience func() time.Duration
	// Disconnect disconnects the subscribers that may be missing the group's messages. It is called repeatedly while the members fail.
	Disconnect func(reason error)

	unfiltered bool // the next request asks for all messages
}

// An outage is a series of requests that have failed.
type outage struct {
	since    time.Time // when the first one began, or when Disconnect was last called
	requests int       // how many have failed since then
	sawGap   bool
}

// Run fetches messages until ctx ends, or the group will have no more.
func (f *Fetcher) Run(ctx context.Context) {
	var failing outage
	var preferred string
	for turn := 0; ctx.Err() == nil; {
		at := f.Cursor.position()
		if at.followsCopy {
			failing = outage{}
			wait(ctx, at.changed, nil)
			continue
		}
		members, exists := f.Members()
		if len(members) > 0 && members[0] != preferred {
			preferred = members[0]
			turn = 0
		}
		began := time.Now()
		round := max(len(members), 1)
		final, err := f.fetch(ctx, pick(members, turn), at, min(1+failing.requests/round, maxSlowdown))
		switch {
		case final:
			f.Cursor.finish()
			return
		case err == nil:
			failing = outage{}
			continue
		case errors.Is(err, errOutdated) || ctx.Err() != nil:
			continue
		}
		turn++
		failing.add(began, err)
		if failing.requests >= round && time.Since(failing.since) >= f.Patience() {
			if failing.sawGap {
				f.Cursor.Reset()
			}
			f.Disconnect(err)
			if !exists {
				f.Cursor.finish()
				return
			}
			failing = outage{since: time.Now()}
		}
		if failing.requests%round == 0 {
			wait(ctx, at.changed, time.After(retryPause))
		}
	}
}

// add records a failed request.
func (o *outage) add(began time.Time, err error) {
	if o.since.IsZero() {
		o.since = began
	}
	o.requests++
	o.sawGap = o.sawGap || errors.Is(err, errGap)
}

// pick returns the member whose turn it is, or an empty string if there are none.
func pick(members []string, turn int) string {
	if len(members) == 0 {
		return ""
	}
	return members[turn%len(members)]
}

// wait returns when ctx ends, or one of the channels is ready.
func wait(ctx context.Context, changed <-chan struct{}, timeout <-chan time.Time) {
	select {
	case <-ctx.Done():
	case <-changed:
	case <-timeout:
	}
}

// fetch asks a member for the messages after a position, and delivers them. It gives up when that changes. slowdown multiplies the timeout.
//
// A filter knows only the subscriptions that existed when it was made. So if there is a new one, fetch discards the answer. The next request
// then has no filter, because otherwise a node whose clients subscribe all the time would never get anywhere.
func (f *Fetcher) fetch(ctx context.Context, id string, at position, slowdown int) (final bool, err error) {
	index, moved := at.index, at.changed
	q := Request{Group: f.Group, after: index, filter: filter{noEvents: !f.WantsEvents()}}
	q.confirm = at.catchUp != 0 && index != 0 // a first position must not have to wait for an election
	timeout := openTime + time.Duration(slowdown)*answerTimeout
	var grown <-chan struct{}
	switch {
	case index == 0:
		timeout = time.Duration(slowdown) * startTimeout
	case f.unfiltered:
		q.filter.All = [pubsub.Kinds]bool{true, true, true}
	default:
		q.filter.Interest, grown = f.Hub.Interest()
	}
	body, err := f.askUntil(ctx, id, q.encode(), timeout, moved, grown)
	f.unfiltered = isClosed(grown)
	if f.unfiltered || isClosed(moved) {
		return false, errOutdated
	}
	if err != nil {
		return false, err
	}
	a, err := parseAnswer(body, f.Group)
	switch {
	case err != nil:
		return false, err
	case a.gap:
		return false, errGap
	case index == 0 && a.doubtful && !a.final: // the member's index may be very old
		return false, errDoubtful
	}
	current := f.Cursor.advance(index, &a, f.Deliver)
	switch {
	case !current:
		return false, errOutdated
	case a.doubtful && !a.final:
		return false, errDoubtful
	case a.confirms && q.confirm:
		f.Cursor.serve(at.catchUp)
	}
	return a.final, nil
}

// askUntil sends a request, and stops waiting for the answer after the timeout, or when one of the channels is closed.
func (f *Fetcher) askUntil(ctx context.Context, id string, request []byte, timeout time.Duration,
	moved, grown <-chan struct{}) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	go func() {
		select {
		case <-moved:
		case <-grown:
		case <-ctx.Done():
		}
		cancel()
	}()
	return f.Ask(ctx, id, request)
}

// isClosed reports whether a channel on which nothing is sent is closed. A nil channel counts as open.
func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
