package transfer

import (
	"context"
	"strings"
)

// A dump is a key as the source has it.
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

// mayBeStream reports whether the payload begins with the type of a stream, or with metadata in front of its type.
func (d dump) mayBeStream() bool {
	// These are the RDB type bytes of streams, followed by the opcodes that can precede a type.
	return d.payload != "" && strings.IndexByte("\x0f\x13\x15\x1a\x1b\xf1\xf3", d.payload[0]) >= 0
}

// dumpKeys reads keys at the source, and calls use for each batch of them.
func (s *sides) dumpKeys(ctx context.Context, p pair, keys []string, use func(context.Context, batch) error) error {
	if p.empty {
		return use(ctx, batch{p, keys, make([]dump, len(keys))})
	}
	return s.inBatches(ctx, p, keys, func(keys []string) error {
		dumps, err := readEach(ctx, p.from, keys, readDump)
		if err != nil {
			return err
		}
		return use(ctx, batch{p, keys, dumps})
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
	return im.copyKeys(ctx, p, keysOf(found))
}

// noteStream remembers a stream for the last pass. No event is published when a consumer reads, claims or acknowledges its entries.
func (im *importer) noteStream(p pair, key string) {
	if w := im.watchers[p.from.server]; w != nil {
		w.streams.add(p.from.number, key)
	}
}
