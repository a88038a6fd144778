package config

import (
	"errors"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm/parameter"
)

func backupParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "dbfilename", Default: "dump.rdb", Flags: parameter.Immutable, Check: checkFileName, Usage: "name",
			Help: "RDB file in dir that has the newest snapshot; a node that creates a cluster loads it; empty for none"},
		{Name: "backup-dir", Flags: parameter.Immutable, Usage: "path",
			Help: "directory to which this node writes backups on a schedule; empty for none"},
		{Name: "backup-schedule", Default: "24h", Flags: parameter.MultiArg, Check: checkSchedule, Usage: "interval or times",
			Help: "when backups are written: an interval such as 30m or 6h, or times of day in UTC such as 03:00 15:00; empty for never"},
		{Name: "backup-keep", Kind: parameter.Int, Default: "7", Max: max32, Usage: "number",
			Help: "backups of this node that stay in backup-dir; 0 for all"},
		{Name: "archive-dir", Flags: parameter.Immutable, Usage: "path",
			Help: "directory to which this node writes the entries that it has applied, for point-in-time recovery; empty for none"},
		{Name: "archive-keep", Kind: parameter.Int, Default: "7", Max: 36500, Usage: "days",
			Help: "how far back the archive reaches at least; older files are deleted; 0 to delete nothing"},
		{Name: "undo-keep", Kind: parameter.Int, Default: "24", Max: 876000, Usage: "hours",
			Help: "how long this node keeps the files that undo a FLUSHALL, FLUSHDB or SWAPDB; 0 to keep none"},
		{Name: "undo-disk-percent", Kind: parameter.Int, Default: "25", Max: 100, Usage: "percent",
			Help: "share of the disk that the files for undo may take; beyond it, and when the disk is short, the oldest are deleted"},
	}
}

// checkFileName checks dbfilename. The names of the data directory's own files are refused.
func checkFileName(value string) (string, error) {
	if strings.ContainsAny(value, `/\`) || value == "." || value == ".." {
		return "", errors.New("dbfilename can't be a path, just a filename")
	}
	for _, own := range []string{"LOCK", "node.json", "group-", "dump.written", "restore.tmp"} {
		if strings.HasPrefix(value, own) {
			return "", errors.New("the data directory has a file of its own with such a name")
		}
	}
	return value, nil
}

// Schedule says when something is due: at each multiple of an interval, or at some times of each day. The zero value means never.
type Schedule struct {
	interval time.Duration
	times    []time.Duration // since midnight in UTC
}

var errSchedule = errors.New("argument must be an interval of at least 1s, such as 30m or 6h, or times of day, such as 03:00 15:00")

// ParseSchedule reads backup-schedule.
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

// Last returns the last time of the schedule that is not after now, or zero if there is none. An interval that divides a day is
// counted from midnight in UTC.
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
