package migrate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/server/config"
)

// A setting is a parameter whose value differs between the two sides.
type setting struct {
	name         string
	old, current string // the values on the old server and in the cluster
	obstacle     string // why the old value is not copied; empty if it can be
}

// comparedParameters returns the parameters that applications notice, and that mean the same on both sides. None of them is a secret.
func comparedParameters() []string {
	return strings.Fields(`
		maxmemory maxmemory-policy maxmemory-samples maxmemory-eviction-tenacity lfu-log-factor lfu-decay-time
		notify-keyspace-events proto-max-bulk-len acl-pubsub-default lazyexpire-nested-arbitrary-keys databases
		hash-max-listpack-entries hash-max-listpack-value list-max-listpack-size
		set-max-intset-entries set-max-listpack-entries set-max-listpack-value zset-max-listpack-entries zset-max-listpack-value
		hll-sparse-max-bytes stream-node-max-bytes stream-node-max-entries stream-idmp-duration stream-idmp-maxsize
		timeout tcp-keepalive maxclients maxmemory-clients client-query-buffer-limit tracking-table-max-keys busy-reply-threshold
		slowlog-log-slower-than slowlog-max-len latency-monitor-threshold
		bf-error-rate bf-initial-size bf-expansion-factor cf-bucket-size cf-initial-size cf-max-iterations cf-expansion-factor cf-max-expansions
		ts-compaction-policy ts-retention-policy ts-duplicate-policy ts-chunk-size-bytes ts-encoding ts-ignore-max-time-diff ts-ignore-max-val-diff
		search-default-dialect search-default-scorer search-bm25std-tanh-factor`)
}

// differingSettings returns the settings that differ, in the order in which they must be set.
func differingSettings(s *survey) (list []setting) {
	const version = "redis-version" // comes first, because other parameters depend on it
	if wanted := s.release.dialect(); wanted != s.config[version] {
		list = append(list, setting{name: version, old: wanted, current: s.config[version]})
	}
	table := config.New()
	for _, name := range comparedParameters() {
		spec, _ := table.Lookup(name)
		names := spec.Names() // an earlier Redis has only an alias
		i := slices.IndexFunc(names, func(name string) bool {
			_, has := s.oldConfig[name]
			return has
		})
		_, clusterHas := s.config[name] // an earlier version may lack it
		if i < 0 || !clusterHas {
			continue
		}
		d := setting{name: name, old: s.oldConfig[names[i]], current: s.config[name]}
		normalized, err := spec.Normalize(d.old)
		switch {
		case err != nil:
			d.obstacle = "redraft does not accept this value: " + err.Error()
		case normalized == d.current:
			continue
		case spec.Is(parameter.Immutable):
			d.obstacle = "it is fixed when a cluster is created"
		case !spec.Is(parameter.Replicated):
			d.obstacle = "each node has its own value, so set it in the nodes' configuration"
		case name == "maxmemory":
			d.obstacle = maxmemoryObstacle(s)
		}
		list = append(list, d)
	}
	return list
}

// maxmemoryObstacle says why the old server's maxmemory must not be copied, or returns an empty string.
func maxmemoryObstacle(s *survey) string {
	switch {
	case s.config.number("maxmemory") > 0:
		return "the cluster's limit was chosen for its nodes"
	case s.nodeMemory > 0 && s.oldConfig.number("maxmemory") > s.nodeMemory/100*fullPercent:
		return "the nodes do not have that much memory"
	}
	return ""
}

// showSettings prints the settings that differ, and returns those that can be copied.
func (m *migration) showSettings(s *survey) (copyable []setting) {
	m.heading("Settings")
	if len(s.oldConfig) == 0 {
		m.item("warning", "the old server refuses CONFIG GET, so compare its settings yourself")
	}
	list := differingSettings(s)
	if len(list) == 0 && len(s.oldConfig) > 0 {
		m.item("ok", "no setting differs")
	}
	for _, d := range list {
		values := fmt.Sprintf("%s: %s on the old server, %s in the cluster", d.name, cmp.Or(d.old, `""`), cmp.Or(d.current, `""`))
		if d.obstacle != "" {
			m.item("keep", "%s; %s", values, d.obstacle)
			continue
		}
		m.item("copy", "%s", values)
		copyable = append(copyable, d)
	}
	return copyable
}

// copySettings gives the cluster the old server's values. It precedes the load, because the limits of encodings apply when a key is loaded.
func (m *migration) copySettings(ctx context.Context, list []setting) error {
	for _, d := range list {
		if err := m.cluster.set(ctx, d.name, d.old); err != nil {
			return err
		}
	}
	return nil
}

// revertSettings undoes copySettings.
func (m *migration) revertSettings(ctx context.Context, list []setting) error {
	for _, d := range slices.Backward(list) {
		if err := m.cluster.set(ctx, d.name, d.current); err != nil {
			return err
		}
	}
	return nil
}
