package transfer

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
)

// A reader reads one key with as many commands as that takes. Each reader is a coroutine, so its code is sequential, while the commands
// of many keys share a pipeline.
//
// After the first error reply, or after readEach has given up, all further replies are nil.
type reader struct {
	*server
	key     string
	horizon int64 // if not 0, readHash leaves out the fields that expire by this time, in ms since the epoch

	yield   func([]command) bool
	results []result // the results of the commands that were yielded last
	failed  error    // the first error reply
	stopped bool
}

// askAll sends commands one right after the other, and returns their replies.
func (r *reader) askAll(commands ...command) []any {
	values := make([]any, len(commands))
	if r.failed != nil {
		r.stopped = true
	}
	if !r.stopped {
		r.stopped = !r.yield(commands)
	}
	if r.stopped {
		return values
	}
	for i, result := range r.results {
		values[i] = result.value
		if result.err != nil && r.failed == nil {
			r.failed = fmt.Errorf("%s: %w", commands[i][0], result.err)
		}
	}
	return values
}

// ask sends a command, and returns its reply.
func (r *reader) ask(args ...any) any { return r.askAll(args)[0] }

// askWithDeadline is like ask, but also returns the key's expiry time in ms since the epoch: 0 for none, and -1 if there is no such key.
func (r *reader) askWithDeadline(args ...any) (value any, deadline int64) {
	var replies []any
	var now int64
	if r.hasExpireTime {
		replies = r.askAll(args, command{"PEXPIRETIME", r.key})
	} else {
		replies = r.askAll(args, command{"PTTL", r.key}, command{"TIME"})
		now = asTime(replies[2])
	}
	n := asInt(replies[1])
	switch n {
	case -1: // no TTL
		return replies[0], 0
	case -2: // no such key
		return replies[0], -1
	default:
		return replies[0], now + n
	}
}

// changed reports whether the reader has failed because the key was deleted or replaced between two commands.
func (r *reader) changed() bool {
	isWrongType := strings.HasPrefix(strings.TrimPrefix(replyText(r.failed), "ERR "), "WRONGTYPE") // time series commands add ERR
	return isWrongType || hasCode(r.failed, "NOGROUP") || isMissingKey(r.failed)
}

// isMissingKey reports whether a command has failed because its key does not exist.
func isMissingKey(err error) bool {
	text := replyText(err)
	return strings.Contains(text, "no such key") || strings.Contains(text, "key does not exist")
}

// readEach calls read for each key, and returns the results. If a command fails because its key was deleted or replaced meanwhile, that
// key's result is the zero value.
func readEach[T any](ctx context.Context, d database, keys []string, read func(r *reader) T) ([]T, error) {
	values := make([]T, len(keys))
	readers := make([]*reader, len(keys))
	var running []coroutine
	for i, key := range keys {
		r := &reader{server: d.server, key: key}
		next, stop := iter.Pull(func(yield func([]command) bool) {
			r.yield = yield
			value := read(r)
			if r.failed == nil {
				values[i] = value
			}
		})
		defer stop()
		readers[i] = r
		running = append(running, coroutine{reader: r, next: next})
	}
	if err := resumeAll(ctx, d, running); err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(readers, func(r *reader) bool { return r.failed != nil && !r.changed() }); i >= 0 {
		return nil, fmt.Errorf("%s: %s: %w", d.addr, describe(d.number, keys[i]), readers[i].failed)
	}
	return values, nil
}

// A coroutine is a reader that has not ended.
type coroutine struct {
	reader *reader
	next   func() ([]command, bool)
	asked  int // how many of the commands in the current pipeline are this reader's
}

// resumeAll runs readers to completion. Each pipeline carries the next commands of all readers that are still running.
func resumeAll(ctx context.Context, d database, running []coroutine) error {
	for {
		var commands []command
		waiting := running[:0]
		for _, c := range running {
			asked, more := c.next()
			if more {
				c.asked = len(asked)
				commands = append(commands, asked...)
				waiting = append(waiting, c)
			}
		}
		running = waiting
		if len(running) == 0 {
			return nil
		}
		results, err := d.pipeline(ctx, commands)
		if err != nil {
			return err
		}
		for _, c := range running {
			c.reader.results, results = results[:c.asked], results[c.asked:]
		}
	}
}

// describe names a key in a message.
func describe(db int, key string) string { return fmt.Sprintf("database %d, key %.200q", db, key) }
