//go:build linux

package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// This file has the old data directories of sharded clusters. Each belongs to the last node of its cluster, and has group 0 and a data
// group. Other nodes and their groups have come and gone. The cluster is gathering, and an attempt has sent some of its keys to group 0. In
// "spread-snapshot", both groups have a snapshot from that attempt, and entries after it.

// spreadWriter is a directoryWriter whose node is the first one of a sharded cluster.
type spreadWriter struct {
	*directoryWriter
	cluster *harness.SpreadCluster
}

func (w *directoryWriter) writeSpread(store string) {
	args := harness.AvoidElections("--log-store", store, "--dbfilename", "", "--enable-debug-command", "yes",
		"--max-log-bytes", "64mb") // no snapshot may shorten the logs
	w.node = w.t.NewNode("node1", args...)
	w.node.Bin = w.bin
	w.node.Start().Ready()
	s := spreadWriter{w, &harness.SpreadCluster{T: w.t, Args: args, Nodes: []*harness.Node{w.node}}}
	w.connect()
	w.do("CONFIG", "SET", "cluster-move-rate", "0", "hash-max-listpack-entries", "8")
	w.data()
	s.salvage()
	other := s.join("node3")
	if w.level >= 10 {
		w.doAll("FT.CREATE flushed SCHEMA f TAG", "FLUSHALL") // ends with redraft-drop-indexes
		w.data()
	}
	w.scripts()
	if w.level >= 6 {
		w.safeguards()
	}
	w.do("ACL", "SETUSER", "bob", "on", "nopass", "%R~b*", "+get")
	if w.level >= 9 {
		w.redis8()
	}
	if w.level >= 10 {
		w.modules()
	}
	if w.level >= 12 {
		w.newerTypes()
	}
	if w.level >= 11 {
		w.switchFeedOn()
		w.writeOnce("first")
	}
	s.moves(other)
	if w.level >= 11 {
		w.writeOnce("second")
	}
	if w.level >= 8 {
		s.piecesAndEffects(other)
	}
	if w.level >= 12 {
		s.acrossGroups(other)
	}
	s.cluster.Drain(other)
	s.passOn(other)
	if w.level >= 12 {
		s.voidTicket(other)
	}
	s.cluster.Remove(other)
	if w.level >= 11 {
		w.writeOnce("third")
	}
	s.stall(0, "RAFT", "GATHER")
	s.finish("log")

	w.node.Start().Ready()
	s.awaitArrival(0, true)
	s.cluster.Admin("RAFT", "SNAPSHOT")
	s.cluster.Admin("SET", "by script", "after the snapshot")
	s.cluster.Admin("ACL", "SETUSER", "carol")
	s.finish("snapshot")
}

// finish kills the node, and archives its directory. It leaves out SCAN, whose reply depends on where the slots are.
func (s spreadWriter) finish(content string) {
	questions := slices.DeleteFunc(s.questions(), func(q question) bool { return q.Command[0] == "SCAN" })
	more := [][]string{{"DBSIZE"}, {"STRLEN", ballastTag + "0"}}
	if s.level >= 8 {
		more = append(more, questionsOnPieces()...)
	}
	if s.level >= 12 {
		more = append(more, []string{"KEYS", "across:renamed*"}, []string{"KEYS", "across:target*"}, []string{"LRANGE", "relayed", "0", "-1"})
	}
	for _, words := range more {
		questions = append(questions, question{words, harness.AsText(s.node.Must(words...))})
	}
	s.node.Kill()
	s.archive(content, questions)
}

// voidTicket restarts the node while it runs a blocking command for another one, which has no copy of the data group. That node voids the
// command's ticket, and relays the command again with a new one.
func (s spreadWriter) voidTicket(other *harness.Node) {
	popped := make(chan error, 1)
	go func() {
		_, err := other.Ask("BLPOP", "relayed", "0")
		popped <- err
	}()
	other.AwaitInfo("blocked_clients", "1")
	s.node.Kill()
	s.node.Start().Ready()
	s.connect()
	s.cluster.Admin("RAFT", "ONCE", "push", "RPUSH", "relayed", "popped", "kept")
	if err := <-popped; err != nil {
		s.t.Fatalf("BLPOP did not survive the restart: %v", err)
	}
}

// acrossGroups runs each kind of step of a transaction that spans groups, in both directions, and takes a backup.
func (s spreadWriter) acrossGroups(other *harness.Node) {
	here := func(name string) string { return s.cluster.KeyAt(s.node, "across:"+name) }
	there := func(name string) string { return s.cluster.KeyAt(other, "across:"+name) }
	s.do("MSET", here("string"), "1", there("string"), "2")
	s.do("RAFT", "ONCE", "across", "MSETNX", here("new"), "1", there("new"), "2")
	s.do("RENAME", there("string"), here("renamed"))
	s.do("RPUSH", here("list"), "a", "b", "c")
	s.do("LMOVE", here("list"), there("target"), "LEFT", "LEFT")
	s.do("BLPOP", there("list"), here("list"), "0")
	s.t.MustRun("backup", "--from", s.node.Addr, filepath.Join(s.t.TempDir(), "backup.rdb"))
}

// join adds a node, and spreads the cluster over both nodes.
func (s spreadWriter) join(name string) *harness.Node {
	p := s.t.NewNode(name, append([]string{"--join", s.node.Addr}, s.cluster.Args...)...)
	p.Bin = s.bin
	s.cluster.Nodes = append(s.cluster.Nodes, p.Start().Ready())
	harness.AwaitVoters(s.t, s.node, 2)
	s.cluster.Spread()
	return p
}

// salvage loses one of two nodes, and salvages both data groups.
func (s spreadWriter) salvage() {
	other := s.join("node2")
	other.Kill()
	s.do("RAFT", "DEMOTE", other.Addr) // before the leader of group 0 misses its majority
	s.cluster.Admin("RAFT", "ABANDON", "1", "2")
	s.node.Salvage(1, "COPY")
	s.node.Salvage(2, "COPY")
	s.cluster.Remove(other)
	kept, _ := filepath.Glob(filepath.Join(s.node.Dir(), "group-*.abandoned-*"))
	for _, dir := range kept {
		if err := os.RemoveAll(dir); err != nil {
			s.t.Fatal(err)
		}
	}
}

// moves moves a slot between the home groups of two nodes. It cancels an attempt in each direction, and deletes keys that were sent.
func (s spreadWriter) moves(other *harness.Node) {
	c := s.cluster
	slot := strconv.Itoa(harness.KeySlot(ballastTag))
	here, there := c.Home(s.node).Number, c.Home(other).Number
	resume := func() {
		s.do("CONFIG", "SET", "cluster-move-rate", "0")
		c.Settle()
	}
	c.Move(slot, s.node)
	s.stall(there, "RAFT", "MOVE", slot, "TO", other.Addr)
	s.do("RAFT", "CANCELMOVE")
	s.awaitArrival(there, false)
	resume()

	c.Move(slot, other)
	s.stall(here, "RAFT", "MOVE", slot, "TO", s.node.Addr)
	s.do("DEL", ballastTag+"0", ballastTag+"1", ballastTag+"2", ballastTag+"3")
	resume()

	c.Move(slot, other)
	s.stall(here, "RAFT", "MOVE", slot, "TO", s.node.Addr)
	s.do("RAFT", "CANCELMOVE")
	s.awaitArrival(here, false)
	resume()
}

// stall writes the ballast, and sends a command that moves it to a group. It returns when the first keys have arrived.
func (s spreadWriter) stall(to int, words ...string) {
	for i := range 4 {
		s.do("SETRANGE", ballastTag+strconv.Itoa(i), "300000", "x")
	}
	s.do("CONFIG", "SET", "cluster-move-rate", "100")
	s.do(words...)
	s.awaitArrival(to, true)
}

// awaitArrival waits until slots are arriving in a group, or until no slots are.
func (s spreadWriter) awaitArrival(group int, want bool) {
	s.t.Helper()
	redistest.Eventually(s.t, "an arrival to begin or end", func() error {
		answer, err := s.node.Ask("DEBUG", "GROUP", strconv.Itoa(group))
		if err == nil && (client.Field(answer, "arriving") != "") != want {
			err = fmt.Errorf("group %d: %.300s", group, fmt.Sprint(answer))
		}
		return err
	})
	if want && s.level >= 11 {
		time.Sleep(5 * time.Second) // the first page has tokens; by then, one with keys has followed
	}
}

// passOn sends a message of the data group to a subscriber at a node that has no copy of it.
func (s spreadWriter) passOn(other *harness.Node) {
	subscriber, err := other.Connect()
	if err != nil {
		s.t.Fatal(err)
	}
	defer subscriber.Close()
	if _, err := subscriber.Do("SSUBSCRIBE", "news"); err != nil {
		s.t.Fatal(err)
	}
	redistest.Eventually(s.t, "the leader to know of the subscriber", func() error {
		if n := s.do("SPUBLISH", "news", "x"); n != int64(1) {
			return fmt.Errorf("there are %v receivers", n)
		}
		return nil
	})
	if _, err := subscriber.Receive(); err != nil {
		s.t.Fatal(err)
	}
}
