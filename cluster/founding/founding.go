package founding

import (
	"fmt"
	"maps"
	"slices"
)

// State is what an empty node keeps on its disk. The JSON names are part of node.json and of the protocol.
type State struct {
	// Token is random, and stands for the node's directory.
	Token string `json:"token,omitempty"`
	// Attempts is how many times the node has begun an attempt to create a cluster.
	Attempts uint64 `json:"attempts,omitempty"`
	// Promise is the only attempt in which the node takes part, or zero.
	Promise Promise `json:"promise,omitzero"`
	// Met says that the node knows of a cluster. It never helps to bootstrap a cluster again.
	Met bool `json:"met,omitempty"`
}

// Promise names an attempt to create a cluster.
type Promise struct {
	// Founder is the token of the node that makes the attempt, and Attempt the number of the attempt, starting at 1.
	Founder string `json:"founder"`
	Attempt uint64 `json:"attempt"`
}

// Report is what a node says about itself, as JSON.
type Report struct {
	// Member says that the node belongs to a cluster. Then State and Seen are zero.
	Member bool `json:"member,omitempty"`
	// Starting says that the member does not run Raft yet.
	Starting bool `json:"starting,omitempty"`
	// KnowsLeader and Leads say that the member knows a leader, and that it is the leader itself.
	KnowsLeader bool `json:"knows_leader,omitempty"`
	Leads       bool `json:"leads,omitempty"`
	// State is what the node has saved.
	State
	// Expect is the number of nodes that it expects, or 0 if it does not take part in bootstrapping a cluster.
	Expect int `json:"expect,omitempty"`
	// FirstData describes what the node would create the cluster with; empty for no data. The protocol does not use it.
	FirstData string `json:"first_data,omitempty"`
	// Seen is the Decision.Seen from the node's last round.
	Seen []string `json:"seen,omitempty"`
	// Clock is its wall clock, in ms since the epoch, or 0. The protocol does not use it. The founder needs it for its first timestamp.
	Clock int64 `json:"clock,omitempty"`
}

// Answer is the result of asking one address in a round. The node's own addresses have no Answer.
type Answer struct {
	// Addr is the address that was asked, or a name that could not be resolved.
	Addr string
	// Report is valid if Err is nil.
	Report Report
	Err    error
}

// Decision is the result of a round.
type Decision struct {
	// State has to be saved before the node reports it, and before the next round begins.
	State State
	// Seen has the sorted tokens of a complete view (step 3 in the package comment), or is nil.
	Seen []string
	// Found (as in "to found a cluster") says that the node has to create the cluster now. It must not begin another round.
	Found bool
	// Waiting tells the operator why the node is not creating a cluster yet. It is empty if Found is set.
	Waiting string
}

// Step decides what a node does after a round. expect is N, the number of nodes to expect. state is the node's saved state, and all
// requests of the round must have been sent after it was saved.
func Step(expect int, state State, answers []Answer) Decision {
	if i := slices.IndexFunc(answers, func(a Answer) bool { return a.Err == nil && a.Report.Member }); i >= 0 {
		state.Met = true
		return Decision{State: state, Waiting: "the node at " + answers[i].Addr + " belongs to a cluster, which has no leader at the moment"}
	}
	if state.Met {
		return Decision{State: state, Waiting: "this node has met a cluster or has files with data, and no member answers: start the members. " +
			"To give up the data and found an empty cluster, empty the directories of all nodes"}
	}
	if isWithdrawn(state.Promise, answers) {
		state.Promise = Promise{}
	}
	seen, waiting := view(expect, state.Token, answers)
	if waiting == "" {
		waiting = disagreement(seen, answers)
	}
	d := Decision{State: state, Seen: seen, Waiting: waiting}
	if state.Promise.Founder == state.Token && (waiting != "" || seen[0] != state.Token) {
		d.State.Promise = Promise{}
	}
	if waiting == "" {
		d.proceed(answers)
	}
	return d
}

// isWithdrawn reports whether the founder of p answers that it has withdrawn that attempt. The caller has checked that no answer is from a
// member.
func isWithdrawn(p Promise, answers []Answer) bool {
	return p != Promise{} && slices.ContainsFunc(answers, func(a Answer) bool {
		return a.Err == nil && a.Report.Token == p.Founder && a.Report.Promise != p
	})
}

// view returns the sorted tokens of a complete view, or why the view is not complete.
func view(expect int, token string, answers []Answer) (seen []string, waiting string) {
	tokens := map[string]bool{token: true}
	for _, a := range answers {
		r := a.Report
		switch {
		case a.Err != nil:
			return nil, fmt.Sprintf("%s does not answer: %v", a.Addr, a.Err)
		case r.Met:
			return nil, "the node at " + a.Addr + " has met a cluster or has files with data, and no member answers: start the members"
		case r.Expect != expect:
			return nil, fmt.Sprintf("the node at %s has bootstrap-expect %d, and this one %d: give all nodes the same", a.Addr, r.Expect, expect)
		case r.Token == "":
			return nil, "the node at " + a.Addr + " is starting"
		}
		tokens[a.Report.Token] = true
	}
	switch n := len(tokens); {
	case n < expect:
		return nil, fmt.Sprintf("%d of %d nodes are there", n, expect)
	case n > expect:
		return nil, fmt.Sprintf("%d empty nodes are there, and a cluster is founded by exactly %d: "+
			"stop the others until it exists, or raise bootstrap-expect", n, expect)
	}
	return slices.Sorted(maps.Keys(tokens)), ""
}

// disagreement says which node does not see the tokens that this one sees, or returns "".
func disagreement(seen []string, answers []Answer) string {
	for _, a := range answers {
		if !slices.Equal(a.Report.Seen, seen) {
			return "the node at " + a.Addr + " does not see the same nodes yet"
		}
	}
	return ""
}

// proceed performs steps 4 to 6 of the package comment. It is called only if the nodes agree.
func (d *Decision) proceed(answers []Answer) {
	own, founder := &d.State, d.Seen[0]
	d.Waiting = "the nodes are choosing the one that founds the cluster"
	switch {
	case own.Promise == Promise{} && founder == own.Token:
		own.Attempts++
		own.Promise = Promise{Founder: own.Token, Attempt: own.Attempts}
	case own.Promise == Promise{}:
		for _, a := range answers {
			if a.Report.Token == founder && a.Report.Promise.Founder == founder {
				own.Promise = a.Report.Promise
			}
		}
	case own.Promise.Founder == own.Token:
		if !slices.ContainsFunc(answers, func(a Answer) bool { return a.Report.Promise != own.Promise }) {
			d.Found, d.Waiting = true, ""
		}
	}
	isGone := func(p Promise) bool { return p != Promise{} && !slices.Contains(d.Seen, p.Founder) }
	if isGone(own.Promise) || slices.ContainsFunc(answers, func(a Answer) bool { return isGone(a.Report.Promise) }) {
		d.Waiting = "a node that may have founded the cluster is gone: start it again with its directory. " +
			"If that is lost, empty the directories of the nodes that wait; they hold no data"
	}
}
