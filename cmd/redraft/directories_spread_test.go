package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/fsm"
)

// This file has the old data directories of spread clusters. Each is that of the last node of its cluster, and has group 0 and a data group.
// Other nodes and their groups have come and gone. The cluster is gathering, and an attempt has sent some of its keys to group 0. In
// "spread-snapshot", both groups have a snapshot from that attempt, and entries after it.

// ballastTag is the hash tag of keys that need several items to move. So a low cluster-move-rate stalls their attempt.
const ballastTag = "{ballast}"

// TestNamesNotInOldDirectories checks the items that writeSpread cannot leave in a log. One needs a failure at the right moment, and the
// other is deleted with its group.
func TestNamesNotInOldDirectories(t *testing.T) {
	for name, item := range map[string][]byte{"redraft-move-retake": fsm.Retake(fsm.Attempt{}), "redraft-move-seal": fsm.Seal()} {
		if !bytes.Contains(item, []byte(name)) {
			t.Errorf("the item %q does not contain the name %s", item, name)
		}
	}
}

// finishGathering lets the stalled move of an old directory finish.
func finishGathering(t *testing.T, p *process) {
	t.Helper()
	c := &spreadCluster{t: t, nodes: []*process{p}}
	if groups := c.groups(); len(groups) != 2 || !groups[1].slots.Has(keySlot(ballastTag)) {
		t.Fatalf("the move is not in progress: %v", groups)
	}
	c.admin("CONFIG", "SET", "cluster-move-rate", "0")
	c.settle()
	if groups := c.groups(); len(groups) != 1 {
		t.Errorf("the cluster has not gathered: %v", groups)
	}
}

// spreadWriter is a directoryWriter whose node is the first one of a spread cluster.
type spreadWriter struct {
	*directoryWriter
	cluster *spreadCluster
}

func (w *directoryWriter) writeSpread(store string) {
	args := avoidElections("--log-store", store, "--dbfilename", "", "--enable-debug-command", "yes")
	w.node = newNode(w.t, "node1", args...)
	w.node.bin = w.bin
	w.node.start().ready()
	s := spreadWriter{w, &spreadCluster{t: w.t, args: args, nodes: []*process{w.node}}}
	w.connect()
	w.do("CONFIG", "SET", "cluster-move-rate", "0", "hash-max-listpack-entries", "8")
	w.data()
	s.salvage()
	other := s.join("node3")
	w.scripts()
	if w.level >= 6 {
		w.safeguards()
	}
	w.do("ACL", "SETUSER", "bob", "on", "nopass", "%R~b*", "+get")
	s.moves(other)
	s.cluster.drain(other)
	s.passOn(other)
	s.cluster.remove(other)
	s.stall(0, "RAFT", "GATHER")
	w.do("CONFIG", "SET", "cluster-move-rate", "1")
	s.finish("log")

	w.node.start().ready()
	s.awaitArrival(0, true)
	s.cluster.admin("RAFT", "SNAPSHOT")
	s.cluster.admin("SET", "by script", "after the snapshot")
	s.cluster.admin("ACL", "SETUSER", "carol")
	s.finish("snapshot")
}

// finish kills the node, and archives its directory. It leaves out SCAN, whose reply depends on where the slots are.
func (s spreadWriter) finish(content string) {
	questions := slices.DeleteFunc(s.questions(), func(q question) bool { return q.Command[0] == "SCAN" })
	for _, words := range [][]string{{"DBSIZE"}, {"STRLEN", ballastTag + "0"}} {
		questions = append(questions, question{words, asText(s.node.must(words...))})
	}
	s.node.kill()
	s.archive(content, questions)
}

// join adds a node, and spreads the cluster over both nodes.
func (s spreadWriter) join(name string) *process {
	p := newNode(s.t, name, append([]string{"--join", s.node.addr}, s.cluster.args...)...)
	p.bin = s.bin
	s.cluster.nodes = append(s.cluster.nodes, p.start().ready())
	awaitVoters(s.t, s.node, 2)
	s.cluster.spread()
	return p
}

// salvage loses one of two nodes, and salvages both data groups.
func (s spreadWriter) salvage() {
	other := s.join("node2")
	other.kill()
	s.do("RAFT", "DEMOTE", other.addr) // before the leader of group 0 misses its majority
	s.cluster.admin("RAFT", "ABANDON", "1", "2")
	s.node.salvage(1, "COPY")
	s.node.salvage(2, "COPY")
	s.cluster.remove(other)
	kept, _ := filepath.Glob(filepath.Join(s.node.dir(), "group-*.abandoned-*"))
	for _, dir := range kept {
		if err := os.RemoveAll(dir); err != nil {
			s.t.Fatal(err)
		}
	}
}

// moves moves a slot between the home groups of two nodes. It cancels an attempt in each direction, and deletes keys that were sent.
func (s spreadWriter) moves(other *process) {
	c, slot := s.cluster, strconv.Itoa(keySlot(ballastTag))
	here, there := c.home(s.node).number, c.home(other).number
	resume := func() {
		s.do("CONFIG", "SET", "cluster-move-rate", "0")
		c.settle()
	}
	c.move(slot, s.node)
	s.stall(there, "RAFT", "MOVE", slot, "TO", other.addr)
	s.do("RAFT", "CANCELMOVE")
	s.awaitArrival(there, false)
	resume()

	c.move(slot, other)
	s.stall(here, "RAFT", "MOVE", slot, "TO", s.node.addr)
	s.do("DEL", ballastTag+"0", ballastTag+"1", ballastTag+"2", ballastTag+"3")
	resume()

	c.move(slot, other)
	s.stall(here, "RAFT", "MOVE", slot, "TO", s.node.addr)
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

// awaitArrival waits until slots are arriving in a group, or until none are.
func (s spreadWriter) awaitArrival(group int, want bool) {
	s.t.Helper()
	eventually(s.t, "an arrival to begin or end", func() error {
		answer, err := s.node.ask("DEBUG", "GROUP", strconv.Itoa(group))
		if err == nil && (field(answer, "arriving") != "") != want {
			err = fmt.Errorf("group %d: %.300s", group, fmt.Sprint(answer))
		}
		return err
	})
}

// passOn sends a message of the data group to a subscriber at a node that has no copy of it.
func (s spreadWriter) passOn(other *process) {
	subscriber, err := other.connect()
	if err != nil {
		s.t.Fatal(err)
	}
	defer subscriber.close()
	if _, err := subscriber.do("SSUBSCRIBE", "news"); err != nil {
		s.t.Fatal(err)
	}
	eventually(s.t, "the leader to know of the subscriber", func() error {
		if n := s.do("SPUBLISH", "news", "x"); n != int64(1) {
			return fmt.Errorf("there are %v receivers", n)
		}
		return nil
	})
	if _, err := subscriber.read(0); err != nil {
		s.t.Fatal(err)
	}
}
