package slotjobs

import (
	"strconv"

	"github.com/redraftdb/redraft/fsm/reply"
)

// fields writes the name-value pairs of a map reply.
type fields struct{ reply.Sink }

func (f fields) text(name, value string) {
	f.Text(name)
	f.Text(value)
}

func (f fields) number(name string, value int64) {
	f.Text(name)
	f.Int(value)
}

// WriteRedis writes the job as an element of CLUSTER MIGRATION STATUS. The fields for retries and pauses are 0, because those are not
// counted per job.
func (j *Job) WriteRedis(out reply.Sink) {
	operation := "migrate"
	runningState := "send-bulk-and-stream"
	ended := int64(-1)
	if j.Import {
		operation = "import"
		runningState = "accumulate-buffer"
	}
	if !j.Running() {
		ended = j.ended.UnixMilli()
	}
	f := fields{out}
	f.Map(12)
	f.text("id", j.ID)
	f.text("slots", j.Ranges)
	f.text("source", j.Source)
	f.text("dest", j.Target)
	f.text("operation", operation)
	f.text("state", [...]string{running: runningState, succeeded: "completed", cancelled: "canceled", failed: "failed"}[j.state])
	f.text("last_error", j.reason)
	f.number("retries", 0)
	f.number("create_time", j.created.UnixMilli())
	f.number("start_time", j.created.UnixMilli())
	f.number("end_time", ended)
	f.number("write_pause_ms", 0)
}

// WriteValkey writes the job as an element of CLUSTER GETSLOTMIGRATIONS. cow_size and remaining_repl_size are 0, because a move has neither
// a child process nor an output buffer.
func (j *Job) WriteValkey(out reply.Sink) {
	operation := "EXPORT"
	runningState := "replicating"
	updated := max(j.created.Unix(), j.ended.Unix())
	if j.Import {
		operation = "IMPORT"
		runningState = "receiving-snapshot"
	}
	f := fields{out}
	f.Map(12)
	f.text("name", j.ID)
	f.text("operation", operation)
	f.text("slot_ranges", j.Ranges)
	f.text("target_node", j.Target)
	f.text("source_node", j.Source)
	f.number("create_time", j.created.Unix())
	f.number("last_update_time", updated)
	f.number("last_ack_time", updated)
	f.text("state", [...]string{running: runningState, succeeded: "success", cancelled: "cancelled", failed: "failed"}[j.state])
	f.text("message", j.reason)
	f.number("cow_size", 0)
	f.number("remaining_repl_size", 0)
}

// Info returns the lines of CLUSTER INFO about jobs. The trimming fields are 0, because the keys of a slot that has moved away are hidden
// immediately.
func (l *List) Info() string {
	const prefix = "cluster_slot_migration_"
	text := prefix + "active_tasks:" + strconv.Itoa(len(l.Jobs((*Job).Running))) + "\r\n"
	for _, name := range []string{"active_trim_running", "active_trim_current_job_keys", "active_trim_current_job_trimmed",
		"stats_active_trim_started", "stats_active_trim_completed", "stats_active_trim_cancelled"} {
		text += prefix + name + ":0\r\n"
	}
	return text
}
