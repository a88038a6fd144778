package config

import (
	"strings"

	"github.com/redraftdb/redraft/fsm/parameter"
)

// replicaReadOnly declares the parameter by which clients learn whether a follower accepts writes. Setting it in a file does not change
// replica-writes, because Redis' stock file has `replica-read-only yes`, which would turn off forwarding.
func replicaReadOnly() *parameter.Spec {
	p := constant("replica-read-only", parameter.Bool, "no",
		"replica-writes and cluster-enabled say what a follower does with a write; `replica-writes readonly` refuses it", "slave-read-only")
	return derived(p, "no while followers forward writes, and otherwise yes; CONFIG SET changes replica-writes to readonly or forward",
		func(s parameter.Settings) string {
			if s.Get("replica-writes") == "forward" && s.Get("cluster-enabled") == "no" {
				return "no"
			}
			return "yes"
		})
}

// translateReadOnly turns a CONFIG SET that changes replica-read-only into a change of replica-writes. It leaves any other change as it is.
func (c *Config) translateReadOnly(ch *Change) {
	if ch.Parameter.Name != "replica-read-only" || c.Bool("cluster-enabled") || strings.EqualFold(ch.Value, ch.old) {
		return
	}
	if writes, ok := map[string]string{"yes": "readonly", "no": "forward"}[strings.ToLower(ch.Value)]; ok {
		ch.Parameter = c.byName["replica-writes"]
		ch.Value = writes
		ch.old = c.Get("replica-writes")
	}
}
