package transfer

import (
	"context"
	"fmt"
	"strings"
)

// shownSkips is the number of skipped keys that are named.
const shownSkips = 20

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
	return d.payload != "" && strings.IndexByte("\x0f\x13\x15\x1a\x1b\xf1\xf3", d.payload[0]) >= 0
}

// copyKeys gives keys at the target the state that they have at the source. It is a visitor.
func (im *importer) copyKeys(ctx context.Context, p pair, keys []string) error {
	if p.empty {
		return im.write(ctx, p, keys, make([]dump, len(keys)))
	}
	return im.inBatches(ctx, p, keys, func(keys []string) error {
		dumps, err := readEach(ctx, p.from, keys, readDump)
		if err != nil {
			return err
		}
		return im.write(ctx, p, keys, dumps)
	})
}

// write restores or deletes keys at the target.
func (im *importer) write(ctx context.Context, p pair, keys []string, dumps []dump) error {
	commands := commandPerKey(keys, "DEL")
	for i, d := range dumps {
		if d.payload != "" {
			commands[i] = command{"RESTORE", keys[i], d.deadline, d.payload, "REPLACE", "ABSTTL"}
		}
		if d.mayBeStream() {
			im.noteStream(p, keys[i])
		}
	}
	results, err := p.to.pipeline(ctx, commands)
	if err != nil && len(keys) == 1 && !isReply(err) && ctx.Err() == nil {
		return fmt.Errorf("%s: %w; if the node runs, check that proto-max-bulk-len and client-query-buffer-limit allow %d bytes",
			describe(p.to.number, keys[0]), err, len(dumps[0].payload))
	}
	var skipped []string
	for i, r := range results {
		switch {
		case r.err == nil && dumps[i].payload == "":
			im.deleted.Add(asInt(r.value))
		case r.err == nil:
			im.copied.Add(1)
			im.progress.bytes.Add(int64(len(dumps[i].payload)))
		case dumps[i].payload == "" || !isUnsupported(r.err):
			return fmt.Errorf("%s: %s: %w", p.to.addr, describe(p.to.number, keys[i]), r.err)
		default:
			if err := im.skip(ctx, p, keys[i], r.err); err != nil {
				return err
			}
			skipped = append(skipped, keys[i])
		}
	}
	if len(skipped) > 0 { // the target may have an earlier value of another type
		return im.write(ctx, p, skipped, make([]dump, len(skipped)))
	}
	return err
}

// isUnsupported reports whether RESTORE has failed because of the value. Other errors, such as a limit or a version of payloads that
// the cluster does not read, are no reason to skip a key.
func isUnsupported(err error) bool { return strings.HasPrefix(replyText(err), "ERR Bad data format") }

// skip counts a key that the target has refused, or returns an error if the user does not allow that.
func (im *importer) skip(ctx context.Context, p pair, key string, refusal error) error {
	if im.SkipUnsupported && (!im.skipped.add(p.to.number, key) || im.skipped.len() > shownSkips) {
		return nil
	}
	typ, err := p.from.do(ctx, "TYPE", key)
	if err != nil {
		return err
	}
	what := fmt.Sprintf("%s, type %.40q", describe(p.to.number, key), asText(typ))
	if !im.SkipUnsupported {
		return fmt.Errorf("%s: redraft refuses it: %w; to go on without such keys, add --skip-unsupported --overwrite", what, refusal)
	}
	im.progress.say("skipped %s: %v", what, refusal)
	return nil
}

// repairKeys copies those of the keys that differ. It is a visitor.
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

// noteStream remembers a stream for the last pass. No event tells when a consumer reads, claims or acknowledges its entries.
func (im *importer) noteStream(p pair, key string) {
	if w := im.watchers[p.from.server]; w != nil {
		w.streams.add(p.from.number, key)
	}
}
