package peers

import (
	"context"
	"errors"
	"time"
)

const (
	askTimeout    = time.Second           // time to wait for an answer, in addition to the time for which the request may be open
	pauseDown     = time.Second           // pause between requests to a node that is down
	pauseStarting = 20 * time.Millisecond // pause between requests to a node that does not answer, but sends requests itself
)

var errNoCopy = errors.New("an answer continues others that this node does not have")

// Answer answers a request from the node with the ID senderID. ctx ends when that node stops waiting for the answer.
func (e *Exchange) Answer(ctx context.Context, senderID string, body []byte) ([]byte, error) {
	var q request
	if err := q.decode(body); err != nil {
		return nil, err
	}
	p, err := e.awaitPeer(ctx, senderID) // the sender may have become a member a moment ago
	if err != nil {
		return nil, err
	}
	signal(p.up)
	if q.run != e.run {
		q.last = 0
	}
	a, err := p.told.answer(ctx, q, e.hub)
	if err != nil {
		return nil, err
	}
	a.run = e.run
	return a.append(nil), nil
}

// ask keeps a request open on another node, until ctx ends.
func (e *Exchange) ask(ctx context.Context, c Cluster, p *peer) {
	q := request{open: openTime}
	var listing *subscriptions // collects a full listing that spans several answers, and replaces p.heard once it is complete
	for failed := false; ctx.Err() == nil; {
		a, err := e.send(ctx, c, p.id, q)
		if err == nil {
			listing, err = e.hear(p, a, listing)
		}
		switch {
		case err == nil:
			failed = false
			q = request{run: a.run, last: a.number, open: openTime}
		case !failed: // perhaps only the connection has broken, so retry once, and ask for an immediate answer
			failed = true
			q.open = 0
		default:
			previous := p.heard.Swap(nil)
			if previous != nil {
				e.tallies.changeAll()
				e.log.Debug("the subscribers of a node are not counted any more", "node", p.id, "reason", err)
			}
			p.told.down()
			q = request{}
			listing = nil
			p.pause(ctx)
		}
	}
}

// send sends a request and returns the answer.
func (e *Exchange) send(ctx context.Context, c Cluster, id string, q request) (*answer, error) {
	ctx, cancel := context.WithTimeout(ctx, q.open+askTimeout)
	defer cancel()
	body, err := c.Ask(ctx, id, q.append(nil))
	if err != nil {
		return nil, err
	}
	a := &answer{}
	return a, a.decode(body)
}

// hear updates the copy of a node's subscriptions with an answer. listing is the full listing of topics that is being collected, or nil.
// hear returns the listing while it is still incomplete, and nil otherwise.
func (e *Exchange) hear(p *peer, a *answer, listing *subscriptions) (*subscriptions, error) {
	if a.first {
		listing = newSubscriptions()
	}
	if listing == nil {
		s := p.heard.Load()
		if s == nil {
			return nil, errNoCopy
		}
		s.set(a.topics)
		for _, c := range a.topics {
			e.tallies.change(c.topic)
		}
		return nil, nil
	}
	listing.set(a.topics)
	if a.more {
		return listing, nil
	}
	p.heard.Store(listing)
	e.tallies.changeAll()
	return nil, nil
}

// pause waits before the next request to a node that is down.
func (p *peer) pause(ctx context.Context) {
	pause := pauseDown
	if p.told.isAsked() {
		pause = pauseStarting
	}
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-p.up:
	case <-ctx.Done():
	}
}
