package machinetest

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/changefeed"
)

// A FeedLog is a Log that records its change feed. It implements changefeed.Sink.
type FeedLog struct {
	end uint64 // the offset after Frames

	*Log
	Frames []byte // since the last call of Take
	Head   changefeed.Head
	Syncs  int
}

// Append implements changefeed.Sink.
func (l *FeedLog) Append(_, offset uint64, frames []byte) {
	if len(changefeed.Intact(offset, frames)) != len(frames) {
		l.T.Errorf("the frames at offset %d are damaged", offset)
	}
	l.Frames = append(l.Frames, frames...)
	l.end = offset + uint64(len(frames))
}

// SkipFrom drops the frames from an offset on.
func (l *FeedLog) SkipFrom(offset uint64) {
	if offset < l.end {
		l.Frames = l.Frames[:uint64(len(l.Frames))-(l.end-offset)]
		l.end = offset
	}
}

// Publish implements changefeed.Sink.
func (l *FeedLog) Publish(h changefeed.Head) { l.Head = h }

// Sync implements changefeed.Sink.
func (l *FeedLog) Sync() { l.Syncs++ }

// Take returns the records that were appended since the last call.
func (l *FeedLog) Take() []changefeed.Record {
	defer func() { l.Frames = nil }()
	return RecordsIn(l.T, l.Frames)
}

// RecordsIn decodes the records in frames.
func RecordsIn(t testing.TB, frames []byte) (all []changefeed.Record) {
	for joined := []byte(nil); len(frames) > 0; {
		f, size := changefeed.NextFrame(frames)
		joined = append(joined, f.Piece...)
		frames = frames[size:]
		if f.Last || size == 0 {
			var r changefeed.Record
			if !r.Decode(joined) {
				t.Fatalf("invalid record %.200q", joined)
			}
			all, joined = append(all, r), nil
		}
	}
	return all
}

// CommandsOf returns the commands of a record.
func CommandsOf(r *changefeed.Record) (all [][][]byte) {
	for words, rest := r.Commands.Next(nil); words != nil; words, rest = rest.Next(nil) {
		all = append(all, words)
	}
	return all
}

// Text calls Take, and formats the changes. "," separates the commands of a change, "&" separates the changes of a unit, and ";" separates
// units. A unit consists of all changes of one command, transaction or script.
func (l *FeedLog) Text() (text string) {
	for i, r := range l.Take() {
		if r.Back > 0 {
			text += " & "
		} else if i > 0 {
			text += "; "
		}
		if r.Kind != changefeed.Write {
			text += r.Kind.String() + " "
		}
		if r.DB != 0 {
			text += fmt.Sprint("db", r.DB, " ")
		}
		var commands []string
		for _, words := range CommandsOf(&r) {
			if string(words[0]) == "RESTORE" {
				words = words[:3]
			}
			commands = append(commands, string(bytes.Join(words, []byte(" "))))
		}
		text += strings.Join(commands, ", ")
	}
	return text
}
