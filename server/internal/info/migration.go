package info

import (
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// MigrationFigures describe a live migration. They are the fields of INFO migration with similar names.
type MigrationFigures struct {
	Running                        bool
	Stage, Link, Error             string
	Offset, Loaded, Total, Skipped int64
	Lag                            time.Duration
}

// MigrationFigures returns the current figures. It does not lock the machine.
func (rep *Reporter) MigrationFigures() MigrationFigures {
	return rep.migrationFigures(rep.Node.Machine.Source(), rep.Node.Leads())
}

// migrationFigures describes the migration whose source is s. leads says whether this node leads.
func (rep *Reporter) migrationFigures(s *fsm.Source, leads bool) MigrationFigures {
	up, problem := rep.Migrator.Link()
	f := MigrationFigures{Running: s.Following(), Stage: s.Stage.String(), Link: "down", Error: problem,
		Offset: s.Offset, Loaded: s.Total, Total: s.Total, Skipped: s.Skipped, Lag: rep.Migrator.Lag()}
	if s.Incomplete() {
		f.Offset = 0
		f.Loaded = s.Offset
	}
	switch {
	case s.Stopped != "":
		f.Stage, f.Error = "stopped", s.Stopped
	case !leads:
		f.Link, f.Error = "elsewhere", ""
	case up:
		f.Link = "up"
	}
	return f
}

// migrationLines writes the Migration section, which describes the migration from a Redis server.
func migrationLines(v *view, line func(name, value string)) {
	s := v.reporter.Node.Machine.Source()
	f := v.reporter.migrationFigures(s, v.replication.leads)
	line("migration_stage", f.Stage)
	if !f.Running {
		return
	}
	line("migration_source", s.Addr)
	line("migration_link", f.Link)
	line("migration_leader", v.reporter.Node.LeaderAddr())
	line("migration_replid", replID(errs.OneLine(s.ID)))
	line("migration_offset", decimalOf(f.Offset))
	line("migration_lag_ms", decimalOf(f.Lag.Milliseconds()))
	line("migration_loaded_bytes", decimalOf(f.Loaded))
	line("migration_total_bytes", decimalOf(f.Total))
	line("migration_skipped_keys", decimalOf(f.Skipped))
	line("migration_error", errs.OneLine(f.Error))
}
