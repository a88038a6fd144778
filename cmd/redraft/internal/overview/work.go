package overview

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/snapshot/meter"
)

// Describe returns one line that names the work, its progress, and what it is waiting for.
func (w Work) Describe() string {
	text := w.Text
	done := fmt.Sprint(w.Done)
	total := fmt.Sprintf("%d %s", w.Total, w.Unit)
	if w.Unit == meter.Bytes {
		done, total = meter.Size(w.Done), meter.Size(w.Total)
	}
	if w.Total > 0 {
		text += fmt.Sprintf(", %d%% (%s of %s)", min(100, 100*w.Done/w.Total), done, total)
	} else if w.Done > 0 {
		text += ", " + done + " so far"
	}
	if w.Waiting != "" {
		text += "; " + w.Waiting
	}
	return text
}

// checkPlacement adds the work of a sharded cluster to j: slot moves, drains, and changes to the groups.
func checkPlacement(j *judgement) {
	if j.Mode == Single {
		return
	}
	checkMoves(j)
	for _, n := range j.Nodes {
		left := len(memberships(j.Groups, n.ID)) - 1 // not counting group 0
		if n.Draining && left > 0 {
			j.Work = append(j.Work, Work{Kind: Drain, Node: n.ID, Text: fmt.Sprintf("Draining %s: %s left", n.Name(), plural(left, "group"))})
		}
	}
	w := Work{Kind: Placement}
	if len(j.waits) > 0 {
		w.Waiting = j.waits[0]["text"]
	}
	changing := count(j.Groups, func(g Group) bool { return g.changesMembers() })
	switch {
	case j.Mode == Gathering:
		w.Text = fmt.Sprintf("Gathering the slots in group 0: %s left", plural(len(j.Groups)-1, "data group"))
	case changing > 0:
		w.Text = "Changing the members of " + plural(changing, "group")
	case j.cluster.is("planning") || w.Waiting != "":
		w.Text = "Placing groups and slots"
	default:
		return
	}
	j.Work = append(j.Work, w)
}

// checkMoves adds the pending slot moves to j.Work, and warns if a move has failed.
func checkMoves(j *judgement) {
	left := 0
	for _, g := range j.Groups {
		left += g.IncomingCount
	}
	// The cluster map keeps a failure even after a later attempt has succeeded, so warn only while there is still work to do.
	if reason := j.cluster["move_failure"]; reason != "" && (left > 0 || len(j.waits) > 0) {
		j.warn("move-failed", "", "A move has failed: "+reason+". If the moves do not advance, remove that cause.")
	}
	if left == 0 {
		return
	}
	w := Work{Kind: Moves, Text: "Moving slots", Total: max(int64(left), j.cluster.number("moves_total_slots")), Unit: "slots"}
	w.Done = w.Total - int64(left)
	for _, c := range j.copies {
		w.Waiting = cmp.Or(w.Waiting, c["move_problem"])
	}
	j.Work = append(j.Work, w)
}

// checkNodeWork adds the long-running work of individual nodes to j.Work.
func checkNodeWork(j *judgement) {
	migrating := slices.ContainsFunc(j.Work, func(w Work) bool { return w.Kind == Migration })
	for _, n := range j.Nodes {
		r := j.node(n.ID)
		add := func(kind WorkKind, text, done, total, unit string) {
			j.Work = append(j.Work, Work{Kind: kind, Node: n.ID, Text: n.Name() + text, Done: r.number(done), Total: r.number(total), Unit: unit})
		}
		if r.number("master_sync_total_bytes") > 0 {
			add(SnapshotTransfer, " receives a snapshot", "master_sync_read_bytes", "master_sync_total_bytes", "bytes")
		}
		if r.number("loading_total_bytes") > 0 && !migrating { // in a migration, every node reports the leader's loading progress
			add(Load, " loads its data", "loading_loaded_bytes", "loading_total_bytes", "bytes")
		}
		if r.number("download_total_bytes") > 0 {
			add(Backup, " sends a backup", "download_sent_bytes", "download_total_bytes", "bytes")
		} else if r.is("backup_in_progress") || r.number("downloads") > 0 {
			add(Backup, " writes a backup", "current_save_keys_processed", "current_save_keys_total", "keys")
		}
	}
}
