package admin

import (
	"context"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/migrator"
)

// At a cut-over, the source replaces its data with a snapshot from the cluster. The default formats are those of Redis 7.0, so a later
// version would lose the TTLs of its hash fields, and Redis 6.2 could not load the snapshot. This file adapts the formats to the source.

const paramReplicaVersion = "repl-redis-version"

// formatsForSource asks the source for its version, and returns the parameters that the cut-over should set. It returns none if an operator
// has chosen the formats, or if other Redis replicas may depend on them. In that case it warns if the formats do not suit the source.
func (rp *Replication) formatsForSource(caller session.Caller) []fsm.Setting {
	m := rp.Node.Machine
	source := m.Source()
	if !source.Following() {
		return nil
	}
	var wanted migrator.Formats
	var err error
	caller.Client().Untimed(func() string {
		caller.HandOff()
		ctx, cancel := context.WithTimeout(rp.Node.Ctx, identifyTimeout)
		defer cancel()
		wanted, err = migrator.AskFormats(ctx, source.Addr, rp.SourceSettings())
		return ""
	})
	var current migrator.Formats
	current.RDBVersion, _ = m.Setting(fsm.ParamRDBVersion)
	current.ReplRedisVersion, _ = m.Setting(paramReplicaVersion)
	const defaultVersion = "7.0"
	chosen := m.WasSet(fsm.ParamRDBVersion) || current.ReplRedisVersion != defaultVersion
	mayHaveReplicas := m.Replication().ID != ""
	switch {
	case err != nil:
		rp.Node.Log.Warn("migration: the version of the source is unknown, so check that rdb-version and repl-redis-version suit it", "error", err)
	case wanted == current:
	case !chosen && wanted.ReplRedisVersion == defaultVersion: // the default formats keep all of its data
	case chosen || mayHaveReplicas || !m.HasLevel(fsm.LevelProduction):
		rp.Node.Log.Warn("migration: rdb-version and repl-redis-version do not match the source, which may lose data as a replica",
			"wanted-rdb-version", wanted.RDBVersion, "wanted-repl-redis-version", wanted.ReplRedisVersion)
	default:
		return []fsm.Setting{{Name: fsm.ParamRDBVersion, Value: wanted.RDBVersion}, {Name: paramReplicaVersion, Value: wanted.ReplRedisVersion}}
	}
	return nil
}

// adoptFormats sets the parameters that formatsForSource has returned. Like keepTrying, it returns false if it has ended the session.
func (rp *Replication) adoptFormats(caller session.Caller, formats []fsm.Setting) bool {
	if len(formats) == 0 {
		return true
	}
	adopted := rp.keepTrying(caller, func() string { return caller.SetReplicated(formats...) })
	if adopted {
		rp.Node.Log.Info("migration: the cluster now writes the formats of the source, which becomes its replica",
			formats[0].Name, formats[0].Value, formats[1].Name, formats[1].Value)
	}
	return adopted
}
