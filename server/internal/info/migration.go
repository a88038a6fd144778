package info

import "github.com/redraftdb/redraft/server/internal/errs"

// migrationLines writes the section of INFO about the source.
func migrationLines(v *view, line func(name, value string)) {
	s := v.reporter.Node.Machine.Source()
	stage := s.Stage.String()
	if s.Stopped != "" {
		stage = "stopped"
	}
	if line("migration_stage", stage); !s.Following() {
		return
	}
	offset, loaded := s.Offset, s.Total
	if s.Incomplete() {
		offset, loaded = 0, s.Offset
	}
	link := "down"
	up, problem := v.reporter.Migrator.Link()
	switch {
	case s.Stopped != "":
		problem = s.Stopped
	case !v.replication.leads:
		link, problem = "elsewhere", ""
	case up:
		link = "up"
	}
	line("migration_source", s.Addr)
	line("migration_link", link)
	line("migration_leader", v.reporter.Node.LeaderAddr())
	line("migration_replid", replID(errs.OneLine(s.ID)))
	line("migration_offset", decimalOf(offset))
	line("migration_loaded_bytes", decimalOf(loaded))
	line("migration_total_bytes", decimalOf(s.Total))
	line("migration_skipped_keys", decimalOf(s.Skipped))
	line("migration_error", errs.OneLine(problem))
}
