package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
)

const (
	// A part is sent in batches of about batchBytes, because the node holds a batch in memory beside its own groups. Each batch reads the
	// whole part, so a part has at most maxBatches.
	batchBytes = 128 << 20
	maxBatches = 8

	// refillPoll is how often a node looks at the cluster map while it waits.
	refillPoll = 100 * time.Millisecond
	// settleTime is how long the cluster map must stay unchanged before keys are sent, so that the groups have their final members.
	settleTime = time.Second
	// If the restore does not proceed, a node logs why. It waits newReasonPause before a new reason, and sameReasonPause before it
	// repeats one.
	newReasonPause  = 5 * time.Second
	sameReasonPause = 30 * time.Second
)

// Refill finishes the restore of a sharded cluster that State.Prepare has begun.
type Refill struct {
	DataDir string
	// Map returns the node's cluster map.
	Map func() *clustermap.Map
	// Targets returns the numbers of the data groups that can take slots now, in ascending order.
	Targets func() []int
	// Send moves slots from clustermap.RestoreGroup to a target, with the keys in an RDB file.
	Send func(ctx context.Context, rdb io.Reader, set slots.Set, target int) error
	Log  *slog.Logger
}

// Run returns when the cluster has all its keys, which for most clusters is at once. The node that has the keys sends them, and retries after
// failures. The other nodes only wait. Run returns an error if ctx ends, or if the node's plan cannot be read.
func (r *Refill) Run(ctx context.Context) error {
	p, err := r.readPlan()
	if err != nil && r.Map().IsRestoring() {
		return err
	}
	if p != nil && p.Groups < len(p.Parts) {
		r.Log.Warn("the cluster is restored with fewer data groups than it had. If the keys exceed maxmemory, an eviction policy deletes "+
			"some: check evicted_keys in INFO afterwards", "groups", p.Groups)
	}
	began := time.Now()
	changed := began
	logged := notice{at: began}
	var epoch uint64
	for m := r.Map(); m.IsRestoring(); m = r.Map() {
		if m.Epoch != epoch {
			epoch = m.Epoch
			changed = time.Now()
		}
		var why error
		switch targets := r.Targets(); {
		case p == nil:
			why = errors.New("the node that has created the cluster restores its keys. If that node is lost, start again with empty nodes")
		case len(targets) < p.Groups:
			why = fmt.Errorf("%d of %d nodes are ready for their keys: start the others", len(targets), p.Groups)
		case time.Since(changed) >= settleTime:
			why = r.sendAll(ctx, p, targets[:p.Groups])
			changed = time.Now()
		}
		if why != nil && ctx.Err() == nil && logged.isOutdated(why) {
			logged = notice{reason: why.Error(), at: time.Now()}
			r.Log.Warn("the cluster serves no clients until its keys are restored", "reason", why)
		}
		select {
		case <-time.After(refillPoll):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	if p != nil {
		r.Log.Info("the keys of the sharded cluster are restored", "groups", p.Groups, "took", time.Since(began).Round(time.Millisecond))
	}
	if err := discardParts(r.DataDir); err != nil {
		r.Log.Warn("the files of the restore are no longer needed, but cannot be deleted", "error", err)
	}
	return nil
}

// A notice is the last reason for waiting that a node has logged.
type notice struct {
	reason string
	at     time.Time
}

// isOutdated reports whether it is time to log the current reason.
func (n notice) isOutdated(current error) bool {
	if current.Error() == n.reason {
		return time.Since(n.at) >= sameReasonPause
	}
	return time.Since(n.at) >= newReasonPause
}

// readPlan returns the node's plan, or nil if it has none.
func (r *Refill) readPlan() (*plan, error) {
	path := filepath.Join(r.DataDir, partsDir, planFile)
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	p := new(plan)
	if err == nil {
		err = json.Unmarshal(raw, p)
	}
	if err != nil || p.Groups < 1 {
		return nil, fmt.Errorf("%s cannot be read (%v): start the restore again with empty nodes", path, err)
	}
	return p, nil
}

// sendAll sends the slots that are still missing.
func (r *Refill) sendAll(ctx context.Context, p *plan, targets []int) error {
	for _, b := range p.batches() {
		source := r.Map().Group(clustermap.RestoreGroup)
		if source == nil {
			return nil
		}
		// If the last attempt ended after its last batch, no slots are left. Sending none then finishes the restore.
		set := b.slots.Intersect(source.Slots)
		if set.IsEmpty() && !source.Slots.IsEmpty() {
			continue
		}
		target := targets[b.share]
		send := func(rdb io.Reader) error { return r.Send(ctx, rdb, set, target) }
		if err := readSlots(ctx, filepath.Join(r.DataDir, partsDir, b.file), set, send); err != nil {
			return fmt.Errorf("restoring keys to group %d: %w. If they don't fit, start again with more nodes or more memory", target, err)
		}
		r.Log.Info("restoring the keys of the sharded cluster", "slots_left", source.Slots.Len()-set.Len())
	}
	return nil
}

// A batch is a set of slots that go from one part to one data group.
type batch struct {
	file  string
	slots slots.Set
	share int // the position of the group among the targets
}

// batches divides the slots among the groups. If there are as many groups as parts, each group gets one part, so that slots that were
// balanced by their size stay so. Otherwise each group gets a range of the same length.
func (p *plan) batches() (all []batch) {
	for i, part := range p.Parts {
		batchCount := min(maxBatches, int(part.Bytes/batchBytes)+1)
		maxSlots := part.Slots.Len()/batchCount + 1
		count := 0
		for slot := range part.Slots.Slots() {
			share := slot * p.Groups / slots.Count
			if len(p.Parts) == p.Groups {
				share = i
			}
			if count == 0 || count == maxSlots || all[len(all)-1].share != share {
				all = append(all, batch{file: part.File, share: share})
				count = 0
			}
			all[len(all)-1].slots.Add(slot)
			count++
		}
	}
	return all
}
