package overview

import (
	"cmp"
	"fmt"
	"time"
)

// migrationLagLimit is the lag at which a migration counts as behind its source.
const migrationLagLimit = 5 * time.Second

// checkMigration describes a live migration. A migration always counts as a critical problem, because clients cannot write during it.
func checkMigration(j *judgement) {
	r := j.node(j.root().Leader) // only the leader knows the state of the link to the source
	if !r.is("detailed") {
		r = j.self()
	}
	stage := r["migration_stage"]
	source := r["migration_source"]
	reason := r["migration_error"]
	if stage == "" || stage == "none" {
		return
	}
	j.Work = append(j.Work, migrationWork(r))
	refused := "writes are refused"
	if r.is("loading") {
		refused = "reads and writes are refused"
	}
	headline := fmt.Sprintf("Migrating from %s: %s", source, refused)
	lag := time.Duration(r.number("migration_lag_ms")) * time.Millisecond
	switch {
	case stage == "stopped":
		j.fail("migration-stopped", "The migration has stopped: "+refused, fmt.Sprintf("The migration from %s has stopped: %s. "+
			"Remove the cause and send REPLICAOF again, or end it with REPLICAOF NO ONE.", source, reason))
	case r["migration_link"] == "down":
		j.fail("migration-link-down", headline+", and the link is down", fmt.Sprintf("The leader has no link to %s: %s. "+
			"Check that server, and masteruser and masterauth.", source, cmp.Or(reason, "it is connecting")))
	case stage != "streaming":
		j.fail("migration", headline, "Clients get LOADING until the cluster has the snapshot of "+source+". Wait for that.")
	case lag >= migrationLagLimit:
		j.fail("migration-behind", headline, fmt.Sprintf("The cluster has been behind %s for %v. Do not cut over until it has caught up.",
			source, lag.Round(time.Second)))
	default:
		j.fail("migration", headline+" until the cut-over", "The cluster follows "+source+", and its own clients can only read. "+
			"To cut over, run `redraft migrate`, or send FAILOVER to that server.")
	}
	if skipped := int(r.number("migration_skipped_keys")); skipped > 0 {
		j.warn("migration-skipped-keys", "", fmt.Sprintf("The migration has left out %s. Keep a copy of the old server's dump.rdb.",
			plural(skipped, "key")))
	}
}

func migrationWork(r record) Work {
	w := Work{Kind: Migration, Text: "Migration from " + r["migration_source"] + ": ", Waiting: r["migration_error"]}
	switch stage := r["migration_stage"]; stage {
	case "waiting":
		w.Text += "waiting for its snapshot"
	case "loading":
		w.Text += "loading its snapshot"
		w.Done = r.number("migration_loaded_bytes")
		w.Total = r.number("migration_total_bytes")
		w.Unit = "bytes"
		if w.Total == 0 { // a diskless source does not announce the size, so use the leader's estimate
			w.Total = r.number("loading_total_bytes")
		}
	case "streaming":
		w.Text += "applying its writes, at offset " + r["migration_offset"]
	default:
		w.Text += stage
	}
	return w
}
