// Package survey collects status reports from all nodes, for INFO overview. It draws no conclusions: cmd/redraft/internal/overview does
// that.
//
//  1. A request joins the next round. So every fact is newer than the request, and a node that has just stopped never counts as up.
//  2. A round asks all members for their reports in parallel (report.go). Rounds begin at least roundInterval apart, however many clients
//     ask.
//  3. When all have answered, or after roundTimeout, the round adds this node's membership and cluster map (lines.go).
//
// No step needs a leader, or waits long for the lock of a machine.
package survey

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/health"
	"github.com/redraftdb/redraft/server/internal/leaders"
)

const (
	roundInterval = 200 * time.Millisecond
	// roundTimeout leaves time for the network after a report that took the maximum time.
	roundTimeout = core.StateTimeout + 300*time.Millisecond
)

// A Survey asks the other nodes for their reports, and answers their requests. Once its exported fields are set, any goroutine may call
// its methods.
type Survey struct {
	Node    *core.Node
	Groups  *groups.Set
	Leaders *leaders.View
	Health  *health.Checker
	// Describe calls addField for each of this node's statistics that also appear in other sections of INFO. It must not lock a machine.
	Describe func(addField func(name, value string))

	rounds    rounds
	counter   keyCounter
	moves     moveTotal
	downloads downloads
}

// Lines returns the lines of INFO overview, which the caller must not change. It takes a second at most.
func (s *Survey) Lines() []Line { return s.rounds.join(s.collect) }

// collect runs one round.
func (s *Survey) collect() []Line {
	ctx, cancel := context.WithTimeout(s.Node.Ctx, roundTimeout)
	defer cancel()
	c := s.Node.Cluster()
	if c == nil {
		return startingLines(s.report(ctx))
	}
	reports := map[string]*report{}
	s.askMissing(ctx, s.members(), reports)
	members := s.members() // this node caught up while making its own report, and may have learned of more members
	s.askMissing(ctx, members, reports)
	return s.lines(members, reports)
}

// members returns the members of group 0. The result includes this node, even if it has not joined yet or was removed.
func (s *Survey) members() []core.Member {
	members := s.Node.Cluster().Members(core.RootGroup)
	for _, m := range members {
		if m.ID == s.Node.ID {
			return members
		}
	}
	return append(members, core.Member{ID: s.Node.ID})
}

// askMissing asks each member that has no element in reports, and stores its report there. The report of a member that does not answer is
// empty.
func (s *Survey) askMissing(ctx context.Context, members []core.Member, reports map[string]*report) {
	var asking sync.WaitGroup
	// Once per round, also refresh this node's own view of the members. That view provides the lag of nodes that run earlier versions,
	// and the controller uses it to say what planned changes are waiting for.
	if len(reports) == 0 {
		asking.Go(panics.Guard(s.Node.Fatal, func() { s.Node.Cluster().AskMembers(ctx, core.RootGroup) }))
	}
	for _, m := range members {
		if reports[m.ID] == nil {
			r := new(report)
			reports[m.ID] = r
			asking.Go(panics.Guard(s.Node.Fatal, func() { *r = s.ask(ctx, m.ID) }))
		}
	}
	asking.Wait()
}

// ask returns the report of the member with the given id, or an empty one if it does not answer.
func (s *Survey) ask(ctx context.Context, id string) (r report) {
	if id == s.Node.ID {
		return s.report(ctx)
	}
	c := s.Node.Cluster()
	answer, err := c.Ask(ctx, core.RootGroup, id, []byte{AskReport})
	var refusal interface{ Refused() bool }
	switch {
	case err == nil && json.Unmarshal(answer, &r) == nil && r.Node != nil:
		return r
	case err != nil && !errors.As(err, &refusal):
		return report{}
	}
	// The node is running, but runs an earlier version or is still starting.
	answer, err = c.Ask(ctx, core.RootGroup, id, []byte{groups.AskUnready})
	return report{Node: record{"ready": flag(err == nil && string(answer) == string(leaders.YesOrNo(false)))}}
}
