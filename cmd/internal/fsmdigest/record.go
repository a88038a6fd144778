package main

import (
	"bytes"
	"os"
	"slices"

	"github.com/redraftdb/redraft/cmd/internal/fsmdigest/recording"
	"github.com/redraftdb/redraft/fsm/command"
)

// The files of a recording have these extensions.
const entriesExtension, digestsExtension = ".entries.gz", ".digests"

// An entryLog collects the entries of all episodes. A nil log discards them.
type entryLog struct {
	entries []recording.Entry
	cluster int
}

// add adds a copy of an entry of the current episode.
func (l *entryLog) add(e recording.Entry) {
	if l == nil {
		return
	}
	e.Cluster = l.cluster
	e.Items = slices.Clone(e.Items)
	for i, item := range e.Items {
		e.Items[i] = bytes.Clone(item)
	}
	l.entries = append(l.entries, e)
}

// endCluster ends an episode.
func (l *entryLog) endCluster() {
	if l != nil {
		l.cluster++
	}
}

// saveRecording writes the entries, and this version's digests of them, to two files whose paths begin with name.
func saveRecording(name string, entries []recording.Entry, table *command.Table) error {
	digests, err := recording.Digests(entries, table, false)
	if err != nil {
		return err
	}
	var file bytes.Buffer
	err = recording.Write(&file, entries)
	if err != nil {
		return err
	}
	err = os.WriteFile(name+entriesExtension, file.Bytes(), 0o644)
	if err != nil {
		return err
	}
	return os.WriteFile(name+digestsExtension, []byte(digests), 0o644)
}
