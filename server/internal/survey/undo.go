package survey

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/server/internal/core"
)

// This file collects INFO undo: the flushes that the nodes can undo.

// AskUndo is the request by which one node asks another which flushes it can undo. server.Server.HandleAsk passes it to AnswerUndo.
const AskUndo = 'F'

// maxUndoFlushes is how many flushes a node reports. It reports the newest.
const maxUndoFlushes = 100

// An undoReport is what a node keeps to undo flushes. The node that asked passes the records on, including fields that it does not know.
type undoReport struct {
	Node    record   `json:"node"`
	Flushes []record `json:"flushes"` // the oldest first
}

// AnswerUndo returns this node's answer to AskUndo.
func (s *Survey) AnswerUndo() ([]byte, error) { return json.Marshal(s.undoReport()) }

func (s *Survey) undoReport() undoReport {
	dir, _ := filepath.Abs(s.Node.Config.Get("dir")) // after an error, the field is missing
	r := undoReport{Node: record{"known": flag(true), "dir": dir, "keep_hours": decimal(s.Node.Config.Int("undo-keep"))}}
	keeper, ok := s.Node.Cluster().(core.FlushKeeper)
	if !ok {
		return r
	}
	kept := keeper.KeptFlushes()
	slices.SortStableFunc(kept, func(a, b core.KeptFlush) int { return cmp.Compare(a.Time, b.Time) })
	r.Node["truncated"] = flag(len(kept) > maxUndoFlushes)
	for _, f := range kept[max(0, len(kept)-maxUndoFlushes):] {
		r.Flushes = append(r.Flushes, record{"node": s.Node.ID, "group": decimal(f.Group), "index": decimal(f.Index), "time": decimal(f.Time),
			"command": f.Command, "keys": decimal(f.Keys), "part": flag(f.Part), "slots": f.Slots.String()})
	}
	return r
}

// UndoLines returns the lines of INFO undo. It takes a second at most.
func (s *Survey) UndoLines() []Line {
	if s.Node.Cluster() == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.Node.Ctx, roundTimeout)
	defer cancel()
	members := s.members()
	reports := make([]undoReport, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(panics.Guard(s.Node.Fatal, func() { reports[i] = s.askUndo(ctx, m.ID) }))
	}
	asking.Wait()
	var nodes, flushes []record
	for i, m := range members {
		node := record{}
		maps.Copy(node, reports[i].Node)
		maps.Copy(node, record{"id": m.ID, "addr": s.Node.ClientAddr(m.ID), "self": flag(m.ID == s.Node.ID)})
		nodes = append(nodes, node)
		flushes = append(flushes, reports[i].Flushes...)
	}
	return append(numberedLines("undo_node", nodes), numberedLines("undo_flush", flushes)...)
}

// askUndo returns the report of a member. It is empty if the member does not answer, or runs a version that does not know the request.
func (s *Survey) askUndo(ctx context.Context, id string) (r undoReport) {
	if id == s.Node.ID {
		return s.undoReport()
	}
	answer, err := s.Node.Cluster().Ask(ctx, core.RootGroup, id, []byte{AskUndo})
	if err != nil || json.Unmarshal(answer, &r) != nil {
		return undoReport{}
	}
	return r
}
