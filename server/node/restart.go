package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/resp"
)

// restartAfter is how long a node must have run before it restarts itself after an error. An error that recurs sooner needs an operator,
// unless the error says that it cannot recur (AtOnce).
const restartAfter = time.Minute

// A startPlan says how a start of the node differs from the first one.
type startPlan struct {
	again   bool     // this is not the first start
	join    string   // replaces the parameter join after REPLICAOF; empty for no change
	meeting *meeting // the CLUSTER MEET that this start completes; nil for none
}

// An outcome says how one run of the node ended.
type outcome struct {
	err      error // nil after an ordinary shutdown
	ran      time.Duration
	wasReady bool
}

// run starts and restarts the node until it stops for good, and returns the error for Wait.
func (n *Node) run() error {
	var plan startPlan
	defer func() { plan.meeting.disconnect() }()
	for {
		in, err := n.prepare(plan)
		if err != nil {
			return err
		}
		began := time.Now()
		err = in.run()
		if err == nil {
			return nil
		}
		plan, err = n.next(plan, outcome{err, time.Since(began), in.ready.Load()})
		if err != nil || n.running.Err() != nil {
			return err
		}
	}
}

// prepare returns the instance for a start.
func (n *Node) prepare(plan startPlan) (_ *instance, err error) {
	o := n.options
	if reload := o.Process.Reload; plan.again && reload != nil {
		o.Config, err = reload()
		if err != nil {
			return nil, err
		}
	}
	join := plan.join
	if m := plan.meeting; m != nil && !m.failed {
		join = m.addr
	}
	if join != "" {
		o.Config = o.Config.Clone()
		if err := o.Config.Set("join", join); err != nil {
			return nil, err
		}
	}
	s, err := o.setup()
	if err != nil {
		return nil, err
	}
	n.options.Config.Adjust("dir", s.Config.Get("dir")) // absolute, because the program may change its working directory
	return &instance{owner: n, options: s, meeting: plan.meeting}, s.CheckServing()
}

// next returns the plan for the start that follows an error, or the error with which the node stops for good.
//
// A node that is joining another cluster after CLUSTER MEET always restarts within the same process, so that its clients stay connected.
// Any other node restarts only if the error has the method StartAgain.
func (n *Node) next(plan startPlan, lastRun outcome) (startPlan, error) {
	plan.again = true
	isMeeting := plan.meeting != nil && !plan.meeting.failed && !lastRun.wasReady
	switch {
	case errors.As(lastRun.err, &plan.meeting):
		time.AfterFunc(handoverTimeout, plan.meeting.disconnect)
		return plan, nil
	case isMeeting && errors.Is(lastRun.err, link.ErrCluster): // the node received data or gained a member at the last moment
		plan.meeting.failed = true
		return plan, nil
	case isMeeting && isPlanned(lastRun.err):
		return plan, nil
	case !errors.As(lastRun.err, new(interface{ StartAgain() bool })):
		return plan, lastRun.err
	}
	askOperator := fmt.Errorf("%w: start this node again", lastRun.err)
	if lastRun.ran < restartAfter && !isPlanned(lastRun.err) {
		return plan, askOperator
	}
	join, _ := errors.AsType[joinRestart](lastRun.err)
	if exec := n.options.Process.Exec; exec != nil && n.running.Err() == nil {
		return plan, errors.Join(askOperator, exec(lastRun.err, string(join)))
	}
	n.options.Log.Warn(resp.OneLine(lastRun.err.Error()) + "; this node restarts by itself")
	plan.meeting.disconnect()
	return startPlan{again: true, join: cmp.Or(string(join), plan.join)}, nil
}

// isPlanned reports whether a node that stopped with err may restart immediately, because the error cannot recur.
func isPlanned(err error) bool {
	var planned interface{ AtOnce() bool }
	return errors.As(err, &planned) && planned.AtOnce()
}

// joinInstead returns the function for server.Options.Join. That function calls end to stop the node, which then restarts with --join. It
// returns an error instead if the node holds any data.
func joinInstead(m *fsm.Machine, end context.CancelCauseFunc) func(addr string) error {
	return func(addr string) error {
		if held := contents(m); held != "" {
			return errors.New("this one holds " + held)
		}
		end(&shutdownRequest{why: "a client sent REPLICAOF", now: true, join: addr})
		return nil
	}
}

// joinRestart is the error with which a node stops in order to restart with --join and this address.
type joinRestart string

func (j joinRestart) Error() string { return "after REPLICAOF this node needs --join " + string(j) }

// StartAgain reports that the node should restart after this error; see Node.next.
func (joinRestart) StartAgain() bool { return true }

// AtOnce reports that the restart need not wait for restartAfter, because the error cannot recur.
func (joinRestart) AtOnce() bool { return true }
