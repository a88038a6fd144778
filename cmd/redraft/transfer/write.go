package transfer

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
)

const (
	shownSkips = 20 // how many skipped keys are shown to the user
	shownKept  = 5  // how many kept keys are shown to the user
)

// A writer writes keys to the target, and counts the results. All kinds of import use it. Any goroutine may call its methods.
type writer struct {
	*sides
	replace bool // existing keys are replaced or deleted; otherwise they are kept

	copied, deleted atomic.Int64
	kept, uncertain atomic.Int64 // see Added
	skipped         keyCounter

	mu        sync.Mutex
	firstKept []string
}

// A batch is a list of keys from one database, with their values. pair.from.server is nil if the keys come from a file.
type batch struct {
	pair
	keys  []string
	dumps []dump
}

// commands returns the writes for a batch, and the size of each payload. RESTORE without REPLACE checks for an existing key and writes in
// one step, so it cannot overwrite another client's write.
func (w *writer) commands(b batch) (writes []*keyWrite, sizes []int) {
	for i, d := range b.dumps {
		c := command{"RESTORE", b.keys[i], d.deadline, d.payload, "ABSTTL"}
		switch {
		case w.replace && d.payload == "":
			c = command{"DEL", b.keys[i]}
		case w.replace:
			c = append(c, "REPLACE")
		case d.payload == "":
			continue
		}
		writes = append(writes, &keyWrite{key: b.keys[i], command: c})
		sizes = append(sizes, len(d.payload))
	}
	return writes, sizes
}

// write restores keys at the target. If w.replace is set, it deletes the keys that have no payload.
func (w *writer) write(ctx context.Context, b batch) error {
	writes, sizes := w.commands(b)
	err := b.to.writeEach(ctx, writes)
	if err != nil && len(writes) == 1 && !isReply(err) && ctx.Err() == nil {
		return fmt.Errorf("%s: %w; if the node runs, check that proto-max-bulk-len and client-query-buffer-limit allow %d bytes",
			describe(b.to.number, writes[0].key), err, sizes[0])
	} else if err != nil {
		return err
	}
	var skipped []string
	for i, r := range writes {
		switch {
		case r.err == nil && sizes[i] == 0:
			w.deleted.Add(asInt(r.value))
		case r.err == nil:
			w.copied.Add(1)
			w.progress.bytes.Add(int64(sizes[i]))
		case hasCode(r.err, "BUSYKEY"):
			w.countExisting(b.to.number, r)
		case !isUnsupported(r.err):
			return fmt.Errorf("%s: %s: %w", b.to.addr, describe(b.to.number, r.key), r.err)
		default:
			if err := w.skipRefused(ctx, b.pair, r.key, r.err); err != nil {
				return err
			}
			skipped = append(skipped, r.key)
		}
	}
	if len(skipped) > 0 && w.replace { // delete the skipped keys: the target may hold an earlier value of another type
		return w.write(ctx, batch{b.pair, skipped, make([]dump, len(skipped))})
	}
	return nil
}

// countExisting counts a key that the target has already.
func (w *writer) countExisting(db int, r *keyWrite) {
	if r.uncertain {
		w.uncertain.Add(1)
		return
	}
	kept := w.kept.Add(1)
	if kept <= shownKept {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.firstKept = append(w.firstKept, describe(db, r.key))
	}
}

// isUnsupported reports whether RESTORE has failed because redraft cannot represent the value. Other errors, such as an exceeded limit or a
// payload version that the cluster cannot read, are not a reason to skip a key.
func isUnsupported(err error) bool { return strings.HasPrefix(replyText(err), "ERR Bad data format") }

// skipRefused counts a key that the target has refused, or returns an error unless SkipUnsupported is set.
func (w *writer) skipRefused(ctx context.Context, p pair, key string, refusal error) error {
	if w.SkipUnsupported {
		report := w.countSkipped(p.to.number, key)
		if !report {
			return nil
		}
	}
	what := describe(p.to.number, key)
	if p.from.server != nil {
		typ, err := p.from.do(ctx, "TYPE", key)
		if err != nil {
			return err
		}
		what += fmt.Sprintf(", type %.40q", asText(typ))
	}
	if !w.SkipUnsupported {
		return fmt.Errorf("%s: redraft refuses it: %w; to go on without such keys, add --skip-unsupported %s", what, refusal, w.resumeFlag())
	}
	w.progress.say("skipped %s: %v", what, refusal)
	return nil
}

// countSkipped counts a key that is left out, and reports whether it should be shown to the user.
func (w *writer) countSkipped(db int, key string) bool {
	isNew := w.skipped.add(db, key)
	return isNew && w.skipped.len() <= shownSkips
}

var errEvicted = errors.New("redraft has evicted keys during the import, so they are missing")

// checkEvictions returns errEvicted if the target has evicted keys since evictedKeys returned evictedBefore. The target's counter may have
// been reset in the meantime, so a lower count also means evictions, unless it is 0.
func (w *writer) checkEvictions(ctx context.Context, evictedBefore int64) error {
	evictedNow, err := w.target.evictedKeys(ctx)
	if err == nil && evictedNow != evictedBefore && evictedNow > 0 {
		return fmt.Errorf("%w; raise its maxmemory, and run the command again with %s", errEvicted, w.resumeFlag())
	}
	return err
}

// resumeFlag returns the flag with which the user continues this import after an error.
func (w *writer) resumeFlag() string {
	if w.replace {
		return "--overwrite"
	}
	return "--keep-existing"
}
