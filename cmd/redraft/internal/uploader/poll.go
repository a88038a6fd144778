package uploader

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/bucket"
)

const (
	// drainWait is how long a node waits for its uploads before it answers a poll. Uploads that take longer count in a later round.
	drainWait = 4 * time.Second
	// pollTimeout limits a request to another node.
	pollTimeout = drainWait + time.Second
	// stragglerWait is how long a coordinator waits for the other answers once it has those that it needs.
	stragglerWait = 250 * time.Millisecond
)

// A poll is the request that a coordinator sends to every node, including its own. Every field but URL may be empty. A poll
// that arrives late or twice can only extend a permit by the delay, or show an outdated problem until the next poll.
type poll struct {
	URL string `json:"url"`
	// Nonces are to be remembered: that of the current lease, and that of the next one.
	Nonces   []string        `json:"nonces,omitempty"`
	Replaces bucket.Replaced `json:"replaces,omitempty"`

	// Branch and Acquired come from the lease, if the cluster holds it. The node may write to the branch for PermitMS.
	Branch   string `json:"branch,omitempty"`
	Acquired string `json:"acquired,omitempty"`
	PermitMS int64  `json:"permit_ms,omitempty"`
	// Drain asks the node to upload the waiting entries of the groups that it leads.
	Drain bool `json:"drain,omitempty"`

	// Urgent asks the coordinator for a round at once. A node sends it before it stops.
	Urgent bool `json:"urgent,omitempty"`

	// Result is set in the last poll of a round.
	Result *result `json:"result,omitempty"`
}

// isOfRound reports whether a poll shows that its sender runs rounds. Any node may send the other polls.
func (p *poll) isOfRound() bool { return len(p.Nonces) > 0 || p.Result != nil }

// A result is the outcome of a round.
type result struct {
	Branch   string         `json:"branch,omitempty"`
	Time     int64          `json:"time,omitempty"`     // the time of the checkpoint
	AgeMS    int64          `json:"age_ms,omitempty"`   // how long ago that was
	Uploaded map[int]uint64 `json:"uploaded,omitempty"` // for each group, the last entry that the bucket no longer needs from the log
	Problem  string         `json:"problem,omitempty"`
}

// An answer is a node's answer to a poll.
type answer struct {
	Node    string      `json:"node"`
	Memo    memoContent `json:"memo"`
	Saved   bool        `json:"saved,omitempty"`   // the nonces of the poll are on the node's disk
	Reports []report    `json:"reports,omitempty"` // one for each group that the node leads
}

// A report describes the uploads of one group.
type report struct {
	Group int `json:"group"`
	// Reach is the zero value unless the group can be restored to every time from From to Reach.Time. AgeMS is how long ago that was.
	Reach bucket.Reach `json:"reach,omitzero"`
	From  int64        `json:"from,omitempty"`
	AgeMS int64        `json:"age_ms,omitempty"`
	// Drained is set if Reach was measured after the poll had arrived.
	Drained  bool   `json:"drained,omitempty"`
	Uploaded uint64 `json:"uploaded,omitempty"` // see result.Uploaded
	// Diverged is set if the branch has entries that the group's log contradicts.
	Diverged bool   `json:"diverged,omitempty"`
	Problem  string `json:"problem,omitempty"`
}

var errOtherURL = errors.New("this node has a different backup-url")

// Answer answers a request that another node's Uploader has sent with Cluster.Ask.
func (u *Uploader) Answer(ctx context.Context, request []byte) ([]byte, error) {
	var p poll
	if err := json.Unmarshal(request, &p); err != nil {
		return nil, err
	}
	if p.URL != u.Store.URL("") {
		return nil, errOtherURL
	}
	if p.isOfRound() {
		u.mu.Lock()
		u.polled = time.Now()
		u.mu.Unlock()
	}
	return json.Marshal(u.answer(ctx, &p))
}

// answer does what a poll asks for.
func (u *Uploader) answer(ctx context.Context, p *poll) answer {
	arrived := time.Now()
	u.notePoll(p, arrived)
	u.memo.learn(p.Branch, p.Nonces, p.Replaces)
	saved := u.memo.save()
	led := u.ledGroups()
	if p.Drain {
		ctx, cancel := context.WithTimeout(ctx, drainWait)
		defer cancel()
		var draining sync.WaitGroup
		for _, g := range led {
			draining.Go(func() { g.Flush(ctx) })
		}
		draining.Wait()
	}
	a := answer{Node: u.Cluster.ID(), Memo: u.memo.get(), Saved: saved}
	for _, g := range led {
		a.Reports = append(a.Reports, g.report(p.Acquired, arrived))
	}
	return a
}

// notePoll records the permit and the result in a poll.
func (u *Uploader) notePoll(p *poll, now time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if p.isOfRound() {
		u.heard = now
	}
	if until := now.Add(time.Duration(p.PermitMS) * time.Millisecond); p.PermitMS > 0 && until.After(u.permit.until) {
		u.permit = permit{branch: p.Branch, acquired: p.Acquired, until: until}
	}
	if p.Urgent {
		select {
		case u.urgent <- struct{}{}:
		default:
		}
	}
	r := p.Result
	if r == nil {
		return
	}
	u.known.problem = r.Problem
	if r.Branch != "" && r.Branch != u.known.branch {
		u.known.branch = r.Branch
		u.known.time = 0
	}
	if r.Time > u.known.time {
		u.known.time = r.Time
		u.known.asOf = now.Add(-time.Duration(r.AgeMS) * time.Millisecond)
	}
	for number, index := range r.Uploaded {
		if g := u.groups[number]; g != nil {
			g.uploaded.Store(index)
		}
	}
}

// pollAll sends a poll to all nodes, and returns the answers that arrive in time. It stops waiting soon after enough has returned true, so
// that a node that is down does not delay every round.
func (u *Uploader) pollAll(ctx context.Context, p poll, enough func([]answer) bool) (answers []answer) {
	p.URL = u.Store.URL("")
	request, _ := json.Marshal(&p) // cannot fail
	members, _ := u.Cluster.Members()
	others := slices.DeleteFunc(members, func(id string) bool { return id == u.Cluster.ID() })
	arrivals := make(chan *answer, len(others))
	for _, id := range others {
		u.spawn(func() { arrivals <- u.ask(id, request) })
	}
	answers = append(answers, u.answer(ctx, &p))
	var patience <-chan time.Time
	for range others {
		if patience == nil && enough(answers) {
			patience = time.After(stragglerWait)
		}
		select {
		case a := <-arrivals:
			if a != nil {
				answers = append(answers, *a)
			}
		case <-patience:
			return answers
		case <-ctx.Done():
			return answers
		}
	}
	return answers
}

// isSavedByMajority reports whether a majority of the voters has saved the nonces of a poll. Any later leader then reaches one of them.
func (u *Uploader) isSavedByMajority(answers []answer) bool {
	_, voters := u.Cluster.Members()
	saved := 0
	for _, a := range answers {
		if a.Saved && slices.Contains(voters, a.Node) {
			saved++
		}
	}
	return saved > len(voters)/2
}

// always is the argument of pollAll for a poll whose answers are not needed.
func always([]answer) bool { return true }

// ask sends a poll to another node. It returns nil if there is no answer, which matters only if that node leads a group.
func (u *Uploader) ask(id string, request []byte) *answer {
	ctx, cancel := context.WithTimeout(u.ctx, pollTimeout)
	defer cancel()
	raw, err := u.Cluster.Ask(ctx, id, request)
	a := new(answer)
	if err != nil || json.Unmarshal(raw, a) != nil {
		return nil
	}
	return a
}
