package info

import (
	"time"

	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// backupStatus returns the state of the node's backups.
func (rep *Reporter) backupStatus() core.BackupStatus {
	if rep.Backups == nil {
		return core.BackupStatus{DumpFile: "off"}
	}
	return rep.Backups.Status()
}

// backupsOn reports whether the node writes backups on a schedule.
func (rep *Reporter) backupsOn() bool {
	return rep.Node.Config.Get("backup-dir") != "" && rep.Node.Config.Get("backup-schedule") != ""
}

// bucketOn reports whether the node takes part in the uploads to an object store.
func (rep *Reporter) bucketOn() bool { return rep.Node.Config.Get("backup-url") != "" }

// backupFields returns the fields of INFO persistence about backups and the archive.
func backupFields() []field {
	unix := func(t time.Time) string { return decimalOf(max(0, t.Unix())) }
	errorText := func(err error) string {
		if err == nil {
			return ""
		}
		return errs.OneLine(err.Error())
	}
	return []field{
		{"rdb_file_status", func(v *view) string { return v.backups.DumpFile }},
		{"backup_enabled", func(v *view) string { return yesNo(v.reporter.backupsOn()) }},
		{"backup_in_progress", func(v *view) string { return yesNo(v.backups.BackupRunning) }},
		{"backup_last_time", func(v *view) string { return unix(v.backups.LastBackup) }},
		{"backup_last_status", func(v *view) string { return okErr(v.backups.BackupErr != nil) }},
		{"backup_last_error", func(v *view) string { return errorText(v.backups.BackupErr) }},
		{"archive_enabled", func(v *view) string { return yesNo(v.reporter.Node.Config.Get("archive-dir") != "") }},
		{"archive_last_index", func(v *view) string { return decimalOf(v.backups.Archived) }},
		{"archive_last_base_time", func(v *view) string { return unix(v.backups.LastBase) }},
		{"archive_gaps", func(v *view) string { return decimalOf(v.backups.ArchiveGaps) }},
		{"archive_last_status", func(v *view) string { return okErr(v.backups.ArchiveErr != nil) }},
		{"archive_last_error", func(v *view) string { return errorText(v.backups.ArchiveErr) }},
		{"bucket_enabled", func(v *view) string { return yesNo(v.reporter.bucketOn()) }},
		{"bucket_branch", func(v *view) string { return v.backups.Branch }},
		{"bucket_restorable_time", func(v *view) string { return unix(v.backups.Restorable) }},
		{"bucket_restorable_age_seconds", func(v *view) string { return decimalOf(int64(v.backups.RestorableAge.Seconds())) }},
		{"bucket_last_status", func(v *view) string { return okErr(v.backups.BucketErr != nil) }},
		{"bucket_last_error", func(v *view) string { return errorText(v.backups.BucketErr) }},
		{"undo_flushes", func(v *view) string { return decimalOf(v.backups.UndoFlushes) }},
		{"undo_bytes", func(v *view) string { return decimalOf(v.backups.UndoBytes) }},
	}
}
