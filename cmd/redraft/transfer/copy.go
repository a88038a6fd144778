package transfer

import (
	"context"
	"slices"
	"strings"
)

// A dump is the DUMP payload and the expiry time of a key at the source.
type dump struct {
	payload  string // empty if there is no such key
	deadline int64  // ms since the epoch; 0 for none
}

func readDump(r *reader) dump {
	payload, deadline := r.askWithDeadline("DUMP", r.key)
	if deadline < 0 {
		return dump{}
	}
	return dump{asText(payload), deadline}
}

// mayBeStream reports whether the payload may hold a stream: it begins either with a stream type, or with metadata that precedes the type.
func (d dump) mayBeStream() bool {
	// These are the RDB type bytes of streams, followed by the opcodes that can precede a type.
	return d.payload != "" && strings.IndexByte("\x0f\x13\x15\x1a\x1b\xf1\xf3", d.payload[0]) >= 0
}

// dumpKeys reads keys at the source, and calls handleBatch for each batch of them.
func (s *sides) dumpKeys(ctx context.Context, p pair, keys []string, handleBatch func(context.Context, batch) error) error {
	if p.empty {
		return handleBatch(ctx, batch{p, keys, make([]dump, len(keys))})
	}
	return s.inBatches(ctx, p, keys, func(keys []string) error {
		dumps, err := readEach(ctx, p.from, keys, readDump)
		if err != nil {
			return err
		}
		if mayHaveSeries(dumps) {
			s.sawSeries.Store(true)
		}
		return handleBatch(ctx, batch{p, keys, dumps})
	})
}

// copyKeys makes keys at the target match the source. It is a visitor.
func (im *importer) copyKeys(ctx context.Context, p pair, keys []string) error {
	return im.dumpKeys(ctx, p, keys, func(ctx context.Context, b batch) error {
		for i, d := range b.dumps {
			if d.mayBeStream() {
				im.noteStream(p, b.keys[i])
			}
		}
		return im.write(ctx, b)
	})
}

// repairKeys copies the keys that differ. It is a visitor.
func (im *importer) repairKeys(ctx context.Context, p pair, keys []string) error {
	found, streams, err := im.differences(ctx, p, keys)
	if err != nil {
		return err
	}
	for _, key := range streams {
		im.noteStream(p, key)
	}
	found = slices.DeleteFunc(found, func(d difference) bool { return d.onlyRules })
	return im.copyKeys(ctx, p, keysOf(found))
}

// noteStream remembers a stream, so that the last pass copies it again. That is needed because no event is published when a consumer reads,
// claims or acknowledges entries.
func (im *importer) noteStream(p pair, key string) {
	if w := im.watchers[p.from.server]; w != nil {
		w.streams.add(p.from.number, key)
	}
}
