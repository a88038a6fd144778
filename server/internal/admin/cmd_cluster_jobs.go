package admin

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/internal/slotjobs"
	"github.com/redraftdb/redraft/server/topology"
)

// jobCommands implements the subcommands of CLUSTER that move many slots in the background. Clients send Valkey's MIGRATESLOTS to the
// source node, and Redis' MIGRATION IMPORT to the target node. Both commands reply once the move is planned, and create a job that lets the
// client follow the move's progress.
type jobCommands struct{ *Cluster }

func (jc jobCommands) subcommands() []*command.Spec {
	const ranges = "start-slot:integer end-slot:integer [start-slot:integer end-slot:integer ...]"
	specs := []*command.Spec{
		{Name: "cancelslotmigrations", Summary: "Cancel the moves of this node's slots", Level: fsm.LevelGroups, Flags: command.Own,
			Handler: inClusterMode(jc.cancelExports)},
		{Name: "getslotmigrations", Summary: "List the moves of slots that this node was asked for", Level: fsm.LevelRedis8,
			Flags: command.Own, Handler: inClusterMode(jc.listJobs)},
		{Name: "migrateslots", Usage: "SLOTSRANGE " + ranges + " NODE node-id:string", Summary: "Move ranges of slots to another node",
			Level: fsm.LevelGroups, Flags: command.Own, Handler: inClusterMode(jc.exportSlots)},
		{Name: "migration", Usage: "subcommand=<IMPORT " + ranges + " | CANCEL <ID task-id:string | ALL> | STATUS <ID task-id:string | ALL>>",
			Summary: "Move ranges of slots to this node, and list or cancel such moves", Since: "8.4.0", Level: fsm.LevelRedis8,
			Handler: inClusterMode(jc.migration), Differs: "A task is known only to the node that started it. Several tasks may run at " +
				"the same time."},
	}
	for _, spec := range specs {
		spec.Flags |= command.Admin | command.Stale | command.NoAsyncLoading
		spec.Complexity = "O(N) where N is the number of slots that are named"
	}
	return specs
}

// parseExports parses one or more clauses of the form "SLOTSRANGE start-slot end-slot … NODE name". It returns a job for each clause, or an
// error text.
func parseExports(rest [][]byte, source string) (jobs []slotjobs.Job, problem string) {
	var all slots.Set
	for len(rest) > 0 {
		end := slices.IndexFunc(rest, func(word []byte) bool { return command.IsWord(word, "NODE") })
		keyword := bytes.TrimSuffix(rest[0], []byte{0}) // valkey-cli 9.1 also sends the terminating NUL of its C string
		if !command.IsWord(keyword, "SLOTSRANGE") || end < 3 || end%2 == 0 || end+1 == len(rest) {
			return nil, errs.Syntax
		}
		set, problem := parseSlotArgs(rest[1:end], true)
		if problem != "" {
			return nil, problem
		}
		if err := slotError(errs.SlotRepeated, set.Intersect(all)); err != nil {
			return nil, err.Error()
		}
		var ranges []string
		for pair := range slices.Chunk(rest[1:end], 2) {
			ranges = append(ranges, fmt.Sprintf("%s-%s", pair[0], pair[1]))
		}
		jobs = append(jobs, slotjobs.Job{Slots: set, Ranges: strings.Join(ranges, " "), Source: source, Target: string(rest[end+1])})
		all = all.Union(set)
		rest = rest[end+2:]
	}
	return jobs, ""
}

// exportSlots implements MIGRATESLOTS. Either all its moves are planned, or none.
func (jc jobCommands) exportSlots(caller session.Caller, args [][]byte, out reply.Sink) {
	jobs, problem := parseExports(args[2:], topology.Node{ID: jc.Node.ID}.Name())
	if problem != "" {
		out.Error(problem)
		return
	}
	var goals []goal
	for i := range jobs {
		goals = append(goals, jc.migrateSlots(jobs[i].Slots, []byte(jobs[i].Target)))
	}
	okOrError(out, jc.awaitGoal(caller, changeTimeout, func(m *clustermap.Map) (steps []clustermap.Step, err error) {
		for _, g := range goals {
			goalSteps, err := g(m)
			if err != nil {
				return nil, err
			}
			steps = append(steps, goalSteps...)
		}
		if len(steps) == 0 { // every move is in the map
			for i := range jobs {
				jc.record(m, &jobs[i])
			}
		}
		return steps, nil
	}))
}

// record adds job to the job list, and sets its ID. The move must already be planned in m.
func (jc jobCommands) record(m *clustermap.Map, job *slotjobs.Job) {
	target, _ := jc.nodeNamed([]byte(job.Target))
	if home := m.HomeGroup(target.ID); home != nil {
		job.Group = home.Number
		job.Epoch = m.Epoch
		job.ID = jc.Jobs.Add(*job)
		jc.Jobs.Update(jc.Node.ClusterMap()) // the slots may have arrived already
	}
}

// cancelExports cancels the moves of this node's slots, no matter who requested them.
func (jc jobCommands) cancelExports(caller session.Caller, _ [][]byte, out reply.Sink) {
	okOrError(out, jc.awaitGoal(caller, changeTimeout, func(m *clustermap.Map) ([]clustermap.Step, error) {
		return cancelMoves(jc.slotsOf(jc.Node.ID))(m)
	}))
}

func (jc jobCommands) listJobs(_ session.Caller, _ [][]byte, out reply.Sink) {
	jc.writeJobs(out, nil, (*slotjobs.Job).WriteValkey)
}

func (jc jobCommands) writeJobs(out reply.Sink, match func(*slotjobs.Job) bool, write func(*slotjobs.Job, reply.Sink)) {
	jobs := jc.Jobs.Jobs(match)
	out.Array(len(jobs))
	for i := range jobs {
		write(&jobs[i], out)
	}
}

func (jc jobCommands) migration(caller session.Caller, args [][]byte, out reply.Sink) {
	isImport := command.IsWord(args[2], "IMPORT")
	isCancel := command.IsWord(args[2], "CANCEL")
	byID := command.IsWord(args[3], "ID")
	all := command.IsWord(args[3], "ALL")
	match := func(j *slotjobs.Job) bool { return all || j.ID == string(args[4]) }
	switch {
	case isImport && len(args)%2 == 1:
		jc.importSlots(caller, args[3:], out)
	case !isImport && !isCancel && !command.IsWord(args[2], "STATUS"):
		out.Error(errs.UnknownArgument)
	case isImport, len(args) > 5, byID && len(args) != 5, all && len(args) != 4:
		out.Error(errs.Arity(caller.Command().Name))
	case !byID && !all:
		out.Error(errs.UnknownArgument)
	case isCancel:
		jc.cancelJobs(caller, jc.Jobs.Jobs(func(j *slotjobs.Job) bool { return j.Running() && match(j) }), out)
	default:
		jc.writeJobs(out, match, (*slotjobs.Job).WriteRedis)
	}
}

// importSlots implements MIGRATION IMPORT.
func (jc jobCommands) importSlots(caller session.Caller, ranges [][]byte, out reply.Sink) {
	set, problem := parseSlotArgs(ranges, true)
	var job *slotjobs.Job
	if problem == "" {
		problem = jc.awaitGoal(caller, changeTimeout, func(m *clustermap.Map) (steps []clustermap.Step, err error) {
			if job == nil {
				job, err = newImport(jc.Leaders.Topology(), set, m.Moving())
				if err != nil {
					return nil, err
				}
			}
			steps, err = planSteps(m, set, jc.Node.ID)
			if len(steps) == 0 && err == nil {
				jc.record(m, job)
			}
			return steps, err
		})
	}
	if problem != "" {
		out.Error(problem)
		return
	}
	out.Text(job.ID)
}

// newImport returns the job that moves the slots in set to this node. They must all belong to the same master, which must not be this node,
// and none of them may be moving already.
func newImport(t topology.Map, set, moving slots.Set) (*slotjobs.Job, error) {
	if ownShard := t.ShardOf(t.Self); ownShard == nil || ownShard.Leader != t.Self {
		return nil, errors.New(errs.ImportReplica)
	}
	var ranges []string
	for first, last := range set.Ranges() {
		if slot, found := moving.Next(first); found && slot <= last {
			return nil, fmt.Errorf(errs.ImportOverlap, first, last)
		}
		ranges = append(ranges, fmt.Sprint(first, "-", last))
	}
	source := -1
	for slot := range set.Slots() {
		shard := t.GroupOf(slot)
		if shard < 0 || (source >= 0 && shard != source) {
			return nil, errors.New(errs.ImportSources)
		}
		source = shard
	}
	if t.Groups[source].Leader == t.Self {
		return nil, errors.New(errs.ImportOwner)
	}
	return &slotjobs.Job{Slots: set, Ranges: strings.Join(ranges, " "), Import: true,
		Source: topology.Node{ID: t.Groups[source].Leader}.Name(), Target: topology.Node{ID: t.Self}.Name()}, nil
}

// cancelJobs implements MIGRATION CANCEL. Slots that have arrived stay where they are.
func (jc jobCommands) cancelJobs(caller session.Caller, jobs []slotjobs.Job, out reply.Sink) {
	problem := jc.awaitGoal(caller, changeTimeout, func(m *clustermap.Map) ([]clustermap.Step, error) {
		var pending slots.Set
		for i := range jobs {
			pending = pending.Union(jobs[i].Pending(m))
		}
		return cancelMoves(pending)(m)
	})
	if problem != "" {
		out.Error(problem)
		return
	}
	out.Int(int64(len(jobs)))
}
