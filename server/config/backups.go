package config

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm/parameter"
)

func backupParameters() []*parameter.Spec {
	local := []*parameter.Spec{
		{Name: "dbfilename", Default: "dump.rdb", Flags: parameter.Immutable, Check: checkFileName, Usage: "name",
			Help: "RDB file in dir that holds the newest snapshot; a node loads it when it creates a cluster; empty to disable"},
		{Name: "backup-dir", Flags: parameter.Immutable, Check: refuseBucket, Usage: "path",
			Help: "directory to which this node writes scheduled backups; empty to disable"},
		{Name: "backup-schedule", Default: "24h", Flags: parameter.MultiArg, Check: checkSchedule, Usage: "interval or times",
			Help: "when to write backups: an interval such as 30m or 6h, or times of day in UTC such as 03:00 15:00; empty to disable"},
		{Name: "backup-keep", Kind: parameter.Int, Default: "7", Max: max32, Usage: "number",
			Help: "number of this node's backups to keep in backup-dir; 0 keeps all of them"},
		{Name: "archive-dir", Flags: parameter.Immutable, Check: refuseBucket, Usage: "path",
			Help: "directory in which this node archives the log entries it has applied, for point-in-time recovery; empty to disable"},
		{Name: "archive-keep", Kind: parameter.Int, Default: "7", Max: 36500, Usage: "days",
			Help: "minimum retention period of the archive in archive-dir and at backup-url; older files are deleted; 0 never deletes anything"},
		{Name: "undo-keep", Kind: parameter.Int, Default: "24", Max: 876000, Usage: "hours",
			Help: "how long this node keeps the files needed to undo a FLUSHALL, FLUSHDB or SWAPDB; 0 disables undo"},
		{Name: "undo-disk-percent", Kind: parameter.Int, Default: "25", Max: 100, Usage: "percent",
			Help: "percentage of the disk that undo files may use; the oldest are deleted when they exceed it, or when the disk runs " +
				"low on space"},
	}
	return slices.Concat(local, objectStoreParameters(), bucketParameters())
}

// refuseBucket checks a directory for backups. The URL of a bucket would be taken for a local path.
func refuseBucket(value string) (string, error) {
	if strings.HasPrefix(value, "s3://") {
		return "", errors.New("argument must be a directory: for a bucket, set backup-url")
	}
	return value, nil
}

// checkFileName checks dbfilename. It rejects paths, and names that could clash with the node's own files in the data directory.
func checkFileName(value string) (string, error) {
	if strings.ContainsAny(value, `/\`) || value == "." || value == ".." {
		return "", errors.New("dbfilename can't be a path, just a filename")
	}
	ownFiles := []string{"LOCK", "node.json", "group-", "dump.written", "restore.tmp", "restore.parts", "bucket.json",
		"known-users", "password.seen", "logins.seen"}
	for _, reserved := range ownFiles {
		if strings.HasPrefix(value, reserved) {
			return "", errors.New("the data directory has a file of its own with such a name")
		}
	}
	return value, nil
}

// Schedule says when something is due: at each multiple of an interval, or at given times of day. The zero value means never.
type Schedule struct {
	interval time.Duration
	times    []time.Duration // since midnight in UTC
}

var errSchedule = errors.New("argument must be an interval of at least 1s, such as 30m or 6h, or times of day, such as 03:00 15:00")

// ParseSchedule parses the value of backup-schedule.
func ParseSchedule(value string) (Schedule, error) {
	words := strings.Fields(value)
	if interval, err := time.ParseDuration(strings.Join(words, " ")); err == nil && interval >= time.Second && interval%time.Second == 0 {
		return Schedule{interval: interval}, nil
	}
	var s Schedule
	for _, word := range words {
		t, err := time.Parse("15:04", word)
		if err != nil {
			return Schedule{}, errSchedule
		}
		s.times = append(s.times, time.Duration(t.Hour())*time.Hour+time.Duration(t.Minute())*time.Minute)
	}
	return s, nil
}

func checkSchedule(value string) (string, error) {
	_, err := ParseSchedule(value)
	return value, err
}

// Last returns the latest scheduled time at or before now, or the zero time if there is none. An interval that divides a day is counted
// from midnight in UTC.
func (s Schedule) Last(now time.Time) (last time.Time) {
	const day = 24 * time.Hour
	if s.interval > 0 {
		return now.Truncate(s.interval)
	}
	for _, offset := range s.times {
		if t := now.Add(-offset).Truncate(day).Add(offset); t.After(last) {
			last = t
		}
	}
	return last
}
