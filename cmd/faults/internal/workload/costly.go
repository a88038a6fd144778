package workload

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// costlyMembers is the number of elements of the set and the list that expensive commands work on.
const costlyMembers = 5000

// costlyCommands returns commands that cost far more than their length suggests. Each takes some tens of milliseconds if nothing
// limits it, so other clients' commands still get their turn.
func costlyCommands() [][]string {
	return [][]string{
		append([]string{"SUNIONSTORE", "costly:union"}, strings.Fields(strings.Repeat("costly:set ", 100))...),
		append([]string{"SINTERSTORE", "costly:inter"}, strings.Fields(strings.Repeat("costly:set ", 100))...),
		{"SORT", "costly:set", "ALPHA", "DESC", "STORE", "costly:sorted"},
		{"LREM", "costly:sorted", "0", "nothing"},
		{"EVAL", "local s=string.rep('a',100000) local u=string.rep('a',100000) local n=0 for i=1,50 do if s<=u then n=n+1 end end " +
			"return redis.call('SET','costly:compared',n)", "0"},
		{"EVAL", "local t={} for i=1,400 do table.insert(t,1,i) end return redis.call('SET','costly:shifted',#t)", "0"},
		{"EVAL", "for i=1,5 do redis.call('SORT','costly:set','ALPHA','LIMIT',0,1) end return redis.call('SET','costly:sorts',1)", "0"},
	}
}

// costlySetup returns the command that creates the set on which costlyCommands work.
func costlySetup() []string {
	return []string{"EVAL", "for i=1," + strconv.Itoa(costlyMembers) + " do redis.call('SADD','costly:set',i) end", "0"}
}

// Costly sends expensive commands. Their replies do not matter: a node may reject a command or abort it, as long as all the nodes do the
// same.
type Costly struct {
	client *worker
}

// Prepare implements Workload.
func (*Costly) Prepare(l *Load) error {
	_, err := l.cluster.Ask(costlySetup()...)
	return err
}

// Start implements Workload.
func (w *Costly) Start(l *Load) {
	c := l.newClient("costly commands")
	all := costlyCommands()
	w.client = c
	l.spawn(func() {
		for c.runs() {
			c.rest(500 * time.Millisecond)
			_, _ = c.askAny(all[c.rnd.IntN(len(all))])
		}
	})
}

// Check implements Workload. It runs each command once more, to check that it succeeds when there are no faults.
func (*Costly) Check(l *Load) (violations error) {
	for _, words := range costlyCommands() {
		_, err := l.cluster.Ask(words...)
		violations = errors.Join(violations, err)
	}
	return violations
}

// String implements Workload.
func (w *Costly) String() string {
	return fmt.Sprintf("%d costly commands", w.client.acknowledged.Load())
}
