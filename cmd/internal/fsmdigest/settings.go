package main

import (
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
)

// This file changes the state that all groups share: parameters, users, and the definitions of search indexes.

// parameterTemplates returns the parameters that change, each with its values. A value that is repeated is chosen more often.
func parameterTemplates() []string {
	return []string{
		"redis-version 7.0|8.6",
		"changes-keep-bytes 0|20000|1gb|1gb",
		"changes-keep-seconds 1|86400",
		"notify-keyspace-events <empty>|KEA|KEA|Exnm|Kg$oc|?",
		"max-command-work 1000|30000|500000000|500000000",
		"max-upload-bytes 1mb|4gb",
		"once-keep-seconds 1|3|30",
		"lua-max-steps 1000|5000|20000",
		"lua-max-memory 1mb|1mb|2mb|9mb",
		"maxmemory 0|1mb",
		"maxmemory-policy noeviction|allkeys-lru|allkeys-lfu|allkeys-random|volatile-lru|volatile-ttl|allkeys-lrm",
		"maxmemory-samples 1|5",
		"maxmemory-eviction-tenacity 0|10",
		"lfu-log-factor 0|10",
		"lfu-decay-time 0|1",
		"active-expire 0|1|1|1",
		"access-expired 0|0|0|1",
		"import-mode no|no|no|yes",
		"lazyexpire-nested-arbitrary-keys yes|no",
		"allow-scripts 0|0|1",
		"rename-command <empty>|strlen~length",
		"requirepass <empty>|secret",
		"acl-pubsub-default allchannels|resetchannels",
		"proto-max-bulk-len 1mb|512mb",
		"min-replicas-to-write 0|1",
		"min-slaves-max-lag 0|10",
		"rdb-version 9|10|11|12|13|80",
		"repl-redis-version 6.2|7.0|7.4|8.6",
		"repl-backlog-ttl 1|5|3600",
		"repl-ping-replica-period 1|10",
		"cluster-auto-balance yes|no",
		"cluster-move-rate 0|1mb",
		"masteruser <empty>|alice",
		"migration-one-shard yes|no",
		"hash-max-listpack-entries 2|512",
		"hash-max-listpack-value 8|64",
		"list-max-listpack-size -2|1|4",
		"quicklist-packed-threshold 100|1gb",
		"set-max-intset-entries 2|512",
		"set-max-listpack-entries 0|4|128",
		"set-max-listpack-value 2|64",
		"zset-max-listpack-entries 2|128",
		"zset-max-listpack-value 4|64",
		"hll-sparse-max-bytes 20|3000",
		"stream-node-max-bytes 100|4096",
		"stream-node-max-entries 2|100",
		"stream-idmp-duration 1|100",
		"stream-idmp-maxsize 1|100",
	}
}

// configure raises the feature level, and chooses values for the parameters. The machine rejects parameters that the level does not have.
func configure(n *node, level uint64) {
	if level > 0 {
		n.propose(fsm.SetLevel(level))
	}
	if n.index <= 1 {
		setParameter(n, "databases 3|3|3|4")
	}
	for _, template := range parameterTemplates() {
		if n.oneIn(2) {
			setParameter(n, template)
		}
	}
	// The limits keep endless scripts short. The feed and the replication stream start early, so that even a short run has them.
	setParameter(n, "lua-max-steps 5000")
	setParameter(n, "lua-max-memory 1mb")
	setParameter(n, "changes-keep-bytes 1gb")
	n.propose(fsm.StartReplication())
}

// changeParameter sets a random parameter. The first few parameters in the list have the most effect on the machine, so they change most
// often.
func changeParameter(n *node) {
	templates := parameterTemplates()
	if n.oneIn(2) {
		templates = templates[:7]
	}
	setParameter(n, pick(n.dice, templates))
}

func setParameter(n *node, template string) {
	words := n.words(template)
	n.propose(fsm.SetParameters(fsm.Setting{Name: string(words[0]), Value: string(words[1])}))
}

// changeUsers creates, changes or deletes users. The default user keeps its rights.
func changeUsers(n *node) {
	name := n.oneOf("alice", "bob")
	rules := strings.Fields(n.oneOf(
		"reset on nopass +@all allkeys allchannels",
		"reset on nopass +@all ~{a}* &news",
		"reset on nopass +@all -@write %R~*",
		"reset on nopass +@all -@hash ( +@hash ~{b}* )",
		"db=0,1",
		"off -get",
		"!"+strings.Repeat("a", 64),
		"nonsense",
	))
	switch n.IntN(8) {
	case 0:
		n.propose(fsm.DeleteUsers(name, "nobody"))
	case 1:
		users := acl.New()
		user, err := acl.NewUser(name, 0, false).Change(rules, false)
		if err == nil {
			users = users.With(user)
		}
		n.propose(fsm.ReplaceUsers(users))
	default:
		n.propose(fsm.SetUser(name, rules))
	}
}

// hashIndex is the template that creates the index of all hashes.
const hashIndex = "FT.CREATE hashes SCHEMA field:0 TEXT field:1 TAG field:2 AS n NUMERIC SORTABLE"

// changeIndexes creates, changes or deletes a search index or an alias.
func changeIndexes(n *node) {
	c := n.expand(n.oneOf(
		hashIndex,
		hashIndex,
		"FT.CREATE documents ON JSON PREFIX 2 {a} {b} SCHEMA $..n AS n NUMERIC $..text AS text TEXT",
		"FT.CREATE vectors SCHEMA v VECTOR HNSW 8 M 2 TYPE INT8 DIM 2 DISTANCE_METRIC L2",
		"FT.ALTER <index> SCHEMA ADD field:3|field:4 TEXT",
		"FT.ALIASADD|FT.ALIASUPDATE alias hashes|documents",
		n.oneOf("FT.ALIASDEL alias", "FT.DROPINDEX <index>", "FT.DROPINDEX <index> DD"),
	))
	h := n.header(c)
	if n.machine.HasLevel(fsm.LevelModules) && n.oneIn(20) { // one group's part of the command in a sharded cluster
		h.Partial = true
		c = n.expand("FT.DROPINDEX <index> DD " + slotsOf(n.tag).String())
	}
	n.proposeAll(h.Append(nil, c.args))
}

// changeNodeTable adds a node to the node table, or removes one.
func changeNodeTable(n *node) {
	id := n.oneOf(thisNode, otherNode, "third")
	if n.oneIn(3) {
		n.propose(fsm.ForgetNode(id))
	} else {
		n.propose(fsm.SetNode(id, "127.0.0.1:"+strconv.Itoa(7000+n.IntN(10))))
	}
	n.record(topicCalls, "nodes", n.machine.Nodes(), n.machine.ClientAddr(id))
}
