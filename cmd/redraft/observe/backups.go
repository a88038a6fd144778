package observe

import (
	"cmp"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

// Backups returns the newest backup of each kind, on whichever node made it. If there is none, the Note says so. The table has no title if
// the node reports nothing about backups.
func (s *Sample) Backups() Table {
	if len(s.backups.Last) == 0 && len(s.backups.Silent) == 0 && s.info["overview_cluster"] == "" {
		return Table{}
	}
	t := Table{Title: "Backups", Columns: []Column{{"Kind", Label}, {"Last backup", Word}, {"Age", Figure}, {"Made by", Word},
		{"Details", Prose}}}
	details := map[overview.BackupKind]string{
		overview.BucketBackup:    "The newest point that can be restored from backup-url.",
		overview.ScheduledBackup: "The newest file in backup-dir.",
		overview.ArchiveBackup:   "The newest base backup in archive-dir. The archive also has the writes since then.",
		overview.FetchedBackup:   "The last backup that was fetched with redraft backup.",
	}
	for _, b := range s.backups.Last {
		cells := []Cell{{string(b.Kind), Good}, plain(formatTime(b.Time)), plain(s.age(b.Time)),
			plain(cmp.Or(Printable(s.cluster.Name(b.Node)), "the cluster")), {details[b.Kind], Faint}}
		if b.Time.IsZero() {
			cells = []Cell{{string(b.Kind), Warning}, {"none yet", Warning}, {unknown, Faint}, {unknown, Faint}, {"It is set up.", Faint}}
		}
		if b.Error != "" {
			cells[0].Tone = Bad
			cells[len(cells)-1] = Cell{"The last attempt failed: " + Printable(b.Error), Bad}
		}
		t.add(cells...)
	}
	var notes, silent []string
	if len(t.Rows) == 0 {
		notes = append(notes, "No backup is known. Take one with `redraft backup`, or set `backup-dir` or `backup-url` for automatic backups.")
	}
	for _, id := range s.backups.Silent {
		silent = append(silent, Printable(s.cluster.Name(id)))
	}
	if len(silent) > 0 {
		notes = append(notes, "There is no report from "+strings.Join(silent, ", ")+" (down, or an older version).")
	}
	t.Note = strings.Join(notes, " ")
	return t
}

// lastBackup returns the age of the newest backup, in a few words.
func (s *Sample) lastBackup() string {
	switch newest := s.backups.Newest(); {
	case !newest.IsZero():
		return s.age(newest) + " ago"
	case len(s.backups.Silent) > 0:
		return "none known"
	case s.info["overview_cluster"] == "":
		return unknown
	}
	return "none"
}

// age returns how long ago a time was, by the node's clock.
func (s *Sample) age(t time.Time) string {
	return formatSeconds(max(0, time.UnixMicro(number(s.info["server_time_usec"])).Unix()-t.Unix()))
}
