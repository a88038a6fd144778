package session

import (
	"bytes"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// clusterRefusalOf returns the check that cluster mode applies to a command's arguments, or nil if it needs no check. Cluster mode refuses
// commands that use a database other than 0 or access undeclared keys, and scripts with the no-cluster flag.
func clusterRefusalOf(spec *command.Spec) func(m *fsm.Machine, args [][]byte) string {
	switch spec.FullName() {
	case "move":
		return func(*fsm.Machine, [][]byte) string { return errs.ClusterMove }
	case "swapdb":
		return func(*fsm.Machine, [][]byte) string { return errs.ClusterSwap }
	case "copy":
		return refuseCopy
	case "sort", "sort_ro":
		return func(m *fsm.Machine, args [][]byte) string {
			keys := &m.Dialect().Keys
			if option := spec.DeniedKeysOption(args, keys.SortsWithinSlot); option != "" {
				return "ERR " + option + keys.SortDenied
			}
			return ""
		}
	}
	if spec.Script == 0 {
		return nil
	}
	return func(m *fsm.Machine, args [][]byte) string {
		mayHaveFlags := spec.Script != command.BySource || bytes.HasPrefix(args[1], []byte("#!"))
		if mayHaveFlags && m.HintScript(spec, args).NoCluster {
			return errs.ClusterScript
		}
		return ""
	}
}

// refuseCopy refuses COPY to another database. If an option is invalid, it returns "", so that COPY itself reports the error.
func refuseCopy(m *fsm.Machine, args [][]byte) (problem string) {
	for i := 3; i < len(args); i++ {
		if command.IsWord(args[i], "REPLACE") {
			continue
		}
		if !command.IsWord(args[i], "DB") || i+1 == len(args) {
			return ""
		}
		i++
		n, ok := fsm.ParseInt(args[i])
		switch {
		case !ok || n < 0 || n >= int64(m.Databases()):
			return ""
		case n == 0:
			problem = "" // if DB is repeated, the last one counts
		default:
			problem = errs.ClusterCopy
		}
	}
	return problem
}
