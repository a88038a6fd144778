package overview

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/server/resp/client"
)

// This file gathers the facts from older versions, which have no INFO overview.

// ErrNotRedraft means that the server is not a redraft node.
var ErrNotRedraft = errors.New("the server is not a redraft node")

var errOtherNode = errors.New("another node answers at this address")

// readEarlierFacts returns the members and the groups that a node of an older version knows. The records of the nodes lack their details,
// which readDetails adds later.
func readEarlierFacts(conn *client.Conn) (*facts, error) {
	info, err := readInfo(conn, "server", "raft", "groups")
	if err != nil {
		return nil, err
	}
	if info["redis_mode"] == "sentinel" {
		return nil, sentinelPortError(conn)
	}
	if _, ok := info["redraft_version"]; !ok {
		return nil, ErrNotRedraft
	}
	f := &facts{cluster: record{"id": info["raft_cluster_id"], "mode": info["groups_mode"], "epoch": info["groups_epoch"]}}
	if info["raft_node_id"] != "" { // a node without an ID is still starting
		f.groups = records{{"group": "0", "slots": "0-16383", "leader": info["raft_leader_id"]}}
		f.nodes, err = readMembers(conn, info["raft_node_id"])
		if err != nil {
			return nil, err
		}
	}
	if f.self() == nil {
		f.nodes = append(f.nodes, record{"id": info["raft_node_id"], "self": "1", "up": "1"})
	}
	if info["groups_mode"] == "" {
		return f, nil
	}
	if err := readGroups(conn, f); err != nil {
		return nil, err
	}
	return f, readMoves(conn, f)
}

// sentinelPortError returns the error for a connection to a Sentinel port. It wraps ErrNotRedraft.
func sentinelPortError(conn *client.Conn) error {
	example := ""
	info, _ := readInfo(conn, "sentinel") // after an error, the advice has no example
	if master := parseRecord(info["master0"])["address"]; master != "" {
		example = ", such as " + master
	}
	return notRedraftError("that is a Sentinel port; use the client port of a node" + example)
}

// notRedraftError is ErrNotRedraft with a text that says what the server is instead.
type notRedraftError string

func (e notRedraftError) Error() string { return string(e) }

func (notRedraftError) Unwrap() error { return ErrNotRedraft }

// notAsked is the not_ready reason of a node that has not answered yet. The node may well be ready, but a rolling upgrade must
// not rely on that.
const notAsked = "it could not be asked at that address with this login and these TLS settings; an upgraded node can tell more"

// readMembers returns the records of the nodes. RAFT MEMBERS may be seconds old, so no node counts as ready until readDetails
// has asked it.
func readMembers(conn *client.Conn, self string) (nodes records, err error) {
	reply, err := conn.Do("RAFT", "MEMBERS")
	for _, element := range elements(reply) {
		m := recordOf(element)
		up := flag(!m.is("down") && m.number("heard_ms_ago") >= 0)
		nodes = append(nodes, record{"id": m["id"], "addr": m["client_addr"], "cluster_addr": m["addr"], "self": flag(m["id"] == self),
			"voter": m["voter"], "up": up, "lag": m["lag"], "not_ready": notAsked})
	}
	return nodes, err
}

// readGroups sets the groups of a sharded cluster, and their members.
func readGroups(conn *client.Conn, f *facts) error {
	reply, err := conn.Do("RAFT", "GROUPS")
	f.groups = nil
	for _, element := range elements(reply) {
		g := recordOf(element)
		voters := texts(element, "voters")
		leaving := texts(element, "leaving")
		g["home"], g["leader"] = idOf(f, g["home"]), idOf(f, g["leader"])
		f.groups = append(f.groups, g)
		for _, name := range slices.Concat(texts(element, "members"), leaving) {
			f.members = append(f.members, record{"group": g["group"], "node": idOf(f, name), "voter": flag(slices.Contains(voters, name)),
				"leaving": flag(slices.Contains(leaving, name))})
		}
	}
	return err
}

// readMoves adds the facts from RAFT MOVES: what a sharded cluster is planning or waiting for, its draining nodes, and its abandoned
// groups.
func readMoves(conn *client.Conn, f *facts) error {
	reply, err := conn.Do("RAFT", "MOVES")
	moves := recordOf(reply)
	draining := texts(reply, "draining")
	abandoned := texts(reply, "abandoned")
	f.cluster["planning"] = moves["balancing"]
	f.cluster["move_failure"] = moves["failure"]
	for _, node := range f.nodes {
		node["draining"] = flag(slices.Contains(draining, node["addr"]))
	}
	for _, g := range f.groups {
		g["abandoned"] = flag(slices.Contains(abandoned, g["group"]))
	}
	for _, text := range texts(reply, "waiting") {
		f.waits = append(f.waits, record{"group": "0", "text": text})
	}
	return err
}

// idOf returns the ID of a node that RAFT GROUPS names by its address, or by its ID.
func idOf(f *facts, name string) string {
	if node := f.nodes.find("addr", name); node != nil && name != "" {
		return node["id"]
	}
	return name
}

// readDetails asks a node for the fields that a newer version would have reported for INFO overview, and adds them to the node's record. It
// returns a record for each group of which the node has a copy. After an error, the node's record is unchanged.
func readDetails(conn *client.Conn, node record) (records, error) {
	info, err := readInfo(conn, "default")
	if err != nil {
		return nil, err
	}
	if id, isRedraft := info["raft_node_id"]; !isRedraft || (id != "" && id != node["id"]) {
		return nil, errOtherNode
	}
	_, err = conn.Do("RAFT", "READY")
	unready, refused := errors.AsType[client.Error](err)
	if err != nil && !refused {
		return nil, err
	}
	_, reason, _ := strings.Cut(Printable(string(unready)), " ")
	// Ignore the error: if the user may not run CONFIG GET, the parameters stay unknown.
	parameters, _ := conn.Do("CONFIG", "GET", "replica", "min-replicas-to-write", "bootstrap-expect")
	config := recordOf(parameters)
	maps.Copy(node, info)
	maps.Copy(node, record{"detailed": "1", "ready": flag(!refused), "not_ready": reason, "removed": flag(strings.Contains(reason, "removed")),
		"replica": map[string]string{"yes": "1", "no": "0"}[config["replica"]], "evicts": flag(info["maxmemory_policy"] != "noeviction"),
		"rejoins": flag(config.number("bootstrap-expect") > 0)})
	return earlierCopies(node, earlierRefusal(node, config)), nil
}

// earlierRefusal returns why a node would reject writes as a leader, or "". The result goes into the "refuses" field of the records that
// earlierCopies returns.
func earlierRefusal(node, config record) string {
	minReplicas := config.number("min-replicas-to-write")
	switch {
	case node.is("disk_writes_refused"):
		return "disk"
	case node.is("memory_writes_refused"):
		return "memory"
	case !node.is("evicts") && node.number("maxmemory") > 0 && node.number("used_memory") > node.number("maxmemory"):
		return "maxmemory"
	case node.numberOr("min_slaves_good_slaves", minReplicas) < minReplicas:
		return "replicas"
	}
	return ""
}

// earlierCopies returns a record for each group of which a node has a copy. It derives them from the node's INFO fields.
func earlierCopies(node record, refuses string) (copies records) {
	var keys int64
	for name, value := range node {
		number, isGroup := strings.CutPrefix(name, "group")
		c := parseRecord(value)
		if strings.HasPrefix(name, "db") {
			keys += c.number("keys")
		} else if isGroup && number != "0" && c["role"] != "" && c["role"] != "none" {
			copies = append(copies, record{"group": number, "node": node["id"], "role": c["role"], "applied": c["applied"],
				"keys": c["keys"], "bytes": c["bytes"], "current": flag(c["role"] != "catching-up"), "refuses": refuses})
		}
	}
	root := record{"group": "0", "node": node["id"], "role": node["raft_state"], "term": node["raft_term"], "leader": node["raft_leader_id"],
		"applied": node["raft_applied_index"], "keys": fmt.Sprint(keys), "bytes": node["used_memory_dataset"], "current": node["raft_joined"],
		"refuses": refuses}
	if line, isSpread := node["group0"]; isSpread {
		group0 := parseRecord(line)
		root["keys"], root["bytes"] = group0["keys"], group0["bytes"]
	}
	return append(copies, root)
}

// readInfo returns the fields of sections of INFO.
func readInfo(conn *client.Conn, sections ...string) (record, error) {
	reply, err := conn.Do(append([]string{"INFO"}, sections...)...)
	info, _ := reply.(string)
	r := record{}
	for line := range strings.SplitSeq(info, "\r\n") {
		if name, value, ok := strings.Cut(line, ":"); ok {
			r[name] = Printable(value)
		}
	}
	return r, err
}

// elements returns the elements of a reply, if it is an array.
func elements(reply any) []any {
	list, _ := reply.([]any)
	return list
}

// recordOf returns the fields of a reply that is a map.
func recordOf(reply any) record {
	r := record{}
	for list := elements(reply); len(list) >= 2; list = list[2:] {
		r[fmt.Sprint(list[0])] = Printable(fmt.Sprint(list[1]))
	}
	return r
}

// texts returns the elements of the array in the named field of a map reply.
func texts(reply any, name string) (list []string) {
	for _, element := range elements(client.Field(reply, name)) {
		list = append(list, Printable(fmt.Sprint(element)))
	}
	return list
}

func flag(b bool) string {
	if b {
		return "1"
	}
	return "0"
}
