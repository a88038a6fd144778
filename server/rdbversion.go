package server

import (
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/core"
)

// checkRDBVersion warns if this node's file or flags set rdb-version to its default, but the cluster counts the parameter as never set.
// Without the warning the operator would not notice, because CONFIG GET shows the configured value even though DUMP may write a higher
// version. checkRDBVersion returns false if it cannot tell yet, and has to be called again.
//
// The node does not set the parameter itself. If it did, one node's file would make DUMP drop field TTLs in the whole cluster, and could
// overwrite a CONFIG SET that is in flight.
func checkRDBVersion(node *core.Node) (done bool) {
	const name = fsm.ParamRDBVersion
	if !node.Ready.Load() || !node.Machine.HasLevel(fsm.LevelSafeguards) {
		return false
	}
	value, _ := node.Machine.Setting(name)
	if node.Config.Given(name) && node.Config.Get(name) == value && !node.Machine.WasSet(name) {
		node.Log.Warn(name + " in this node's file or flags has no effect, because the cluster counts it as never set: " +
			"DUMP and MIGRATE write version 12 for a hash whose fields have deadlines. " +
			"`CONFIG SET " + name + " " + value + "` makes them leave the deadlines out")
	}
	return true
}
