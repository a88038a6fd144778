package cluster

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestSurvey: a survey must say how much each node has, and rely on the members that the node with the most data knows. The node that
// makes it was stopped before the membership changed.
func TestSurvey(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		leader, old, removed := c.leader(), c.followers()[0], c.followers()[1]
		if err := old.WaitApplied(testContext(t), 0, leader.put("a=1")); err != nil {
			t.Fatal(err)
		}
		old.kill()
		added := c.add(nil)
		redistest.Eventually(t, "the new node to be a voter", func() bool { return added.Status(0).Voter })
		if err := leader.RemoveMember(testContext(t), 0, removed.ID()); err != nil {
			t.Fatal(err)
		}
		last := leader.put("a=2")
		redistest.Eventually(t, "the other node to have the write", func() bool { return added.Status(0).Last >= last })

		o := old.options
		o.Listen, o.Machine = old.Addr(), newTestMachine()
		survey := func() *Survey {
			t.Helper()
			before := listFiles(t, o.Dir)
			s, err := TakeSurvey(testContext(t), o)
			if err != nil {
				t.Fatal(err)
			}
			if after := listFiles(t, o.Dir); after != before {
				t.Errorf("the survey has changed the directory from\n%s\nto\n%s", before, after)
			}
			return s
		}
		s := survey()
		if len(s.Members) != 3 || !s.HasMajority() || s.Members[0].ID != old.ID() || s.Members[0].Last == 0 || !s.Members[0].Intact {
			t.Errorf("the survey is %+v, want three voters, all of them intact", s)
		}
		for _, m := range s.Members[1:] {
			if m.ID != leader.ID() && m.ID != added.ID() || m.Last < last || m.Compare(&s.Members[0]) <= 0 {
				t.Errorf("the survey has %+v, want a present member with all entries", m)
			}
		}
		added.kill()
		leader.kill()
		if s := survey(); s.HasMajority() || s.Members[1].Problem == "" {
			t.Errorf("the survey is %+v, want no majority and a reason", s)
		}
		losses()["term and vote"](t, old)
		if s := survey(); s.Members[0].Intact || s.Members[0].Last == 0 {
			t.Errorf("the survey of damaged files is %+v, want what can be read", s.Members[0])
		}
	})
}

// TestSurveyOfDamagedNode: a node's log is damaged before the entries that added the other members. The survey must find them all the
// same. Otherwise the node could become a second cluster beside them.
func TestSurveyOfDamagedNode(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		first := c.leader()
		first.put("a=written by the only member")
		c.add(nil)
		c.add(nil)
		for _, n := range c.nodes {
			c.awaitMembersSaved(n)
		}
		first.kill()
		corrupt(t, filepath.Join(first.options.Dir, "group-0", "log"), "written by the only member")
		o := first.options
		o.Listen, o.Machine = first.Addr(), newTestMachine()
		s, err := TakeSurvey(testContext(t), o)
		if err != nil || len(s.Members) != 3 || !s.HasMajority() || s.Reached <= s.Members[0].Last {
			t.Errorf("the survey is %+v, %v, want three members, a majority, and lost entries", s, err)
		}
	})
}

// TestSurveyOfOlderVersion: a node of an older version does not say how much it has. It counts for a majority, but must not be taken
// for a node with an empty log.
func TestSurveyOfOlderVersion(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		o := testOptions(t)
		o.Listen, o.Machine = "127.0.0.1:0", newTestMachine()
		n, err := newNode(o)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = n.stop() }()
		for answer, undecided := range map[string]bool{
			`{"cluster_id":"c"}`:                              true,
			`{"cluster_id":"c","last_index":0}`:               false,
			`{"cluster_id":"c","last_term":2,"last_index":7}`: false,
		} {
			n.joiner.Call = func(context.Context, string, []byte) ([]byte, error) { return []byte(answer), nil }
			m := Survivor{ID: "other", Voter: true}
			n.survey(testContext(t), &m)
			if s := (Survey{Members: []Survivor{m}}); m.Undecided != undecided || !s.HasMajority() {
				t.Errorf("the answer %s gives %+v, want an intact voter with Undecided %v", answer, m, undecided)
			}
		}
	})
}

// TestSurveyOfUnknownMember: Options.Join names a node of an older version that has joined after this node stopped. The survey must
// list it, because it may have the most data.
func TestSurveyOfUnknownMember(t *testing.T) {
	t.Parallel()
	own := &Survivor{ID: "own", Intact: true, LastTerm: 2, Last: 7}
	other := &Survivor{ID: "other", Intact: true, Undecided: true}
	if s := newSurvey("c", own, map[string]*Survivor{own.ID: own, other.ID: other}); len(s.Members) != 2 || !s.Members[1].Undecided {
		t.Errorf("the survey is %+v, want both nodes", s)
	}
}

// listFiles returns the names of the files in a directory, and when they were changed.
func listFiles(t testing.TB, dir string) string {
	t.Helper()
	list := ""
	err := filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			list += path + " " + info.ModTime().String() + "\n"
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return list
}
