package config

import (
	"errors"
	"time"

	"github.com/redraftdb/redraft/fsm/parameter"
)

// bucketParameters returns the parameters for the archive at backup-url, and for starting a cluster from it.
func bucketParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "backup-interval", Kind: parameter.Int, Default: "10", Min: 1, Max: 86400, Usage: "seconds",
			Help: "how often the cluster uploads its new writes to backup-url; about this much is lost if all nodes are lost"},
		{Name: "backup-restore", Kind: parameter.Enum, Default: "no", Values: []string{"no", "yes", "if-present"}, Flags: parameter.Immutable,
			Help: "restore from backup-url when empty nodes create a cluster; with if-present, an empty prefix gives an empty cluster " +
				"instead of an error"},
		{Name: "backup-restore-time", Flags: parameter.Immutable, Check: checkTime, Usage: "time",
			Help: "time to which backup-restore restores, such as 2026-12-17T10:00:00Z; empty for the latest state"},
		{Name: "backup-restore-branch", Flags: parameter.Immutable, Usage: "name",
			Help: "branch that backup-restore follows if the history in the bucket has forked; see redraft restore --list"},
	}
}

func checkTime(value string) (string, error) {
	if t, err := time.Parse(time.RFC3339, value); value != "" && (err != nil || t.Unix() <= 0) {
		return "", errors.New("argument must be a time with its zone, such as 2026-12-17T10:00:00Z")
	}
	return value, nil
}
