package admin

import (
	"errors"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/internal/session"
)

// awaitLinearizable waits until this node's data is as recent as a linearizable read requires. If that fails, it returns the error text.
func (dbg *Debug) awaitLinearizable(caller session.Caller) string {
	if problem := caller.AwaitCluster(); problem != "" {
		return problem
	}
	err := dbg.Node.Cluster().WaitLinearizable(caller.Client().Begin(), core.RootGroup, false)
	caller.Client().Deadline.End()
	if err != nil {
		return errs.ReadWait
	}
	return ""
}

func (dbg *Debug) debugDigest(caller session.Caller, args [][]byte, out reply.Sink) {
	problem := dbg.awaitLinearizable(caller)
	spread := dbg.Node.ClusterMap().IsSpread()
	var pieces [][]byte
	if problem == "" && spread {
		pieces, problem = caller.Client().Gather(caller.Command(), args)
	}
	for i := range pieces {
		pieces[i], _ = output.BulkIn(pieces[i])
	}
	var digest string
	sum := func() { digest = dbg.Node.Machine.DebugDigest() }
	if spread {
		sum = func() { digest = dbg.Node.Machine.DebugDigestWith(pieces) }
	}
	switch {
	case problem != "":
		out.Error(problem)
	case !dbg.Node.Machine.WithData(sum):
		out.Error(errs.Installing)
	default:
		out.Status(digest)
	}
}

func debugDigestValue(caller session.Caller, args [][]byte, out reply.Sink) {
	var digests []byte
	for _, key := range args[2:] {
		answer := caller.RunAtSlot(int(command.Slot(key)), [][]byte{args[0], args[1], key})
		if !output.IsArray(answer) {
			caller.Out().WriteReply(answer)
			return
		}
		digests = append(digests, answer[output.ReplyHead(answer):]...)
	}
	out.Array(len(args) - 2)
	caller.Out().WriteRaw(digests)
}

func debugObject(caller session.Caller, args [][]byte, _ reply.Sink) {
	caller.Out().WriteReply(caller.RunAtSlot(int(command.Slot(args[2])), args))
}

// debugInCopy is the part of DEBUG that runs on a node that stores the group (a router.Task). It handles DIGEST, and OBJECT or DIGEST-VALUE
// with one key.
func debugInCopy(c *router.Client, g *groups.Copy, call *router.Call, out *output.Buffer) {
	if len(call.Args) < 3 {
		router.WithOwnership(digestOfSlots)(c, g, call, out)
		return
	}
	key, slot := call.Args[2], command.NoSlot
	if call.DB == 0 {
		slot = int(command.Slot(key))
	}
	c.ReadSlot(g, consistency.Level{Kind: consistency.Linearizable}, slot, out, func() {
		if !command.IsWord(call.Args[1], "OBJECT") {
			out.Array(1)
			out.Status(g.Machine.DebugDigestValue(call.DB, key))
		} else if text, found := g.Machine.DebugObject(call.DB, key, 0); found {
			out.Status(text)
		} else {
			out.Error(errs.NoSuchKey)
		}
	})
}

// digestOfSlots answers with a group's share of DEBUG DIGEST.
func digestOfSlots(c *router.Client, g *groups.Copy, _ *router.Call, out *output.Buffer) {
	level := consistency.Level{Kind: consistency.Linearizable}
	c.ReadSlot(g, level, command.NoSlot, out, func() { out.Bulk(g.Machine.DebugDigestPart()) })
}

// debugReload takes a snapshot of this node's state and replaces the state by loading it. The data is the same afterwards, unless there is
// a bug. With NOFLUSH, the snapshot is loaded on top of the existing data, so the command fails if there are any keys or libraries, unless
// MERGE is also given. Other nodes are not affected.
func (dbg *Debug) debugReload(caller session.Caller, args [][]byte, out reply.Sink) {
	noFlush, merge := false, false
	for _, word := range args[2:] {
		switch {
		case command.IsWord(word, "NOFLUSH"):
			noFlush = true
		case command.IsWord(word, "MERGE"):
			merge = true
		case command.IsWord(word, "NOSAVE"):
			out.Error(errs.ReloadNoSave)
			return
		default:
			out.Error(errs.ReloadOption)
			return
		}
	}
	if problem := dbg.awaitLinearizable(caller); problem != "" {
		out.Error(problem)
		return
	}
	for _, g := range dbg.Groups.HostedGroups() {
		err := reload(caller, g.Machine, noFlush && !merge)
		if errors.Is(err, fsm.ErrReloadTwice) {
			out.Error(errs.Reload)
			return
		}
		if err != nil {
			out.Error("ERR " + err.Error())
			return
		}
	}
	out.Status("OK")
}

// reload calls Machine.Reload. If a snapshot is being written, it first waits for the snapshot to finish.
func reload(caller session.Caller, m *fsm.Machine, keepExisting bool) error {
	ctx := caller.Client().Begin()
	defer caller.Client().Deadline.End()
	tick := time.NewTicker(router.PollInterval)
	defer tick.Stop()
	for {
		err := m.Reload(keepExisting)
		if !errors.Is(err, fsm.ErrSnapshotRunning) {
			return err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return err
		}
	}
}

func debugAccessExpired(caller session.Caller, args [][]byte, out reply.Sink) {
	debugSwitch(caller, fsm.ParamAccessExpired, args[2], out)
}

func debugActiveExpire(caller session.Caller, args [][]byte, out reply.Sink) {
	debugSwitch(caller, fsm.ParamActiveExpire, args[2], out)
}

func debugDenyScripts(caller session.Caller, args [][]byte, out reply.Sink) {
	debugSwitch(caller, fsm.ParamAllowScripts, args[2], out)
}

// debugSwitch turns a replicated parameter on or off.
func debugSwitch(caller session.Caller, name string, word []byte, out reply.Sink) {
	n, err := strconv.Atoi(string(word))
	value := "1"
	if err != nil || n == 0 { // like C's atoi, an invalid number is 0
		value = "0"
	}
	if problem := caller.SetReplicated(fsm.Setting{Name: name, Value: value}); problem != "" {
		out.Error(problem)
		return
	}
	out.Status("OK")
}

func debugListPacked(caller session.Caller, args [][]byte, out reply.Sink) {
	n, ok := parameter.ParseMemory(string(args[2]))
	if n == 0 {
		n = 1 << 30
	}
	if !ok || caller.SetReplicated(fsm.Setting{Name: fsm.ParamListPacked, Value: strconv.FormatInt(n, 10)}) != "" {
		out.Error("ERR argument must be a memory value bigger than 1 and smaller than 4gb")
		return
	}
	out.Status("OK")
}

const populateBatch = 256 // keys that one entry of DEBUG POPULATE stores

// debugPopulate stores the requested number of strings. It uses several entries, so that other clients do not have to wait
// for all of them.
func (dbg *Debug) debugPopulate(caller session.Caller, args [][]byte, out reply.Sink) {
	prefix, size := "key", int64(0)
	count, ok := parseNonNegative(args[2], out)
	if !ok {
		return
	}
	if len(args) > 3 {
		prefix = string(args[3])
	}
	if len(args) > 4 {
		size, ok = parseNonNegative(args[4], out)
		if !ok {
			return
		}
	}
	if limit := dbg.Node.Machine.ProtoMaxBulk(); size > max(limit, int64(dbg.Node.Settings.MaxItem)/2) {
		out.Error(errs.TooLong(fsm.ParamProtoMaxBulk, size, limit))
		return
	}
	if problem := caller.AwaitCluster(); problem != "" {
		out.Error(problem)
		return
	}
	step := min(populateBatch, max(1, core.BatchBytes/(size+1)))
	for from := int64(0); from < count; from += step {
		if problem := dbg.populate(caller, prefix, size, from, min(count, from+step)); problem != "" {
			out.Error(problem)
			return
		}
	}
	out.Status("OK")
}

// populate stores the strings whose numbers are in the range [start, end), as one batch of SETNX commands. It returns their combined error
// text.
func (dbg *Debug) populate(caller session.Caller, prefix string, size, start, end int64) string {
	setnx := dbg.Node.Commands.Of(dbg.Node.Commands.Specs.Named("setnx"))
	var pieces [][][]byte
	for n := start; n < end; n++ {
		digits := strconv.FormatInt(n, 10)
		value := []byte("value:" + digits)
		if size > 0 {
			sized := make([]byte, size)
			copy(sized, value)
			value = sized
		}
		pieces = append(pieces, [][]byte{[]byte("setnx"), []byte(prefix + ":" + digits), value})
	}
	_, problem := caller.Client().RunEach(setnx, caller.DB(), pieces, false)
	return problem
}

// parseNonNegative parses an integer that is at least 0. For any other input, it writes an error to out and returns false.
func parseNonNegative(arg []byte, out reply.Sink) (int64, bool) {
	n, err := strconv.ParseInt(string(arg), 10, 64)
	if err != nil || n < 0 {
		out.Error(errs.NotPositive)
		return 0, false
	}
	return n, true
}
