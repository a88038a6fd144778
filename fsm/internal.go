package fsm

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// Internal commands. Nodes propose them like other commands, but clients cannot send them. Functions such as SetParameters return
// the items.
const (
	nameParameters = "redraft-parameters"
	nameNode       = "redraft-node"
	nameForget     = "redraft-forget"
	nameDigest     = "redraft-digest"
)

// internalHooks are properties that few commands have, nearly all of them internal ones (command.Spec.Hooks).
type internalHooks struct {
	// check returns an error if the arguments are invalid. It is called before the item is proposed. If it is nil,
	// command.Spec.Check is called instead. For an item that comes in parts it is called by Apply (mayRunUpload). So it must not lock
	// the machine, and must return the same on all nodes.
	check func(m *Machine, args [][]byte) error
	// items returns the items among the arguments; nil if there are none.
	items func(args [][]byte) [][]byte
	// guarded returns the items among the arguments whose slots must all be served before any of them runs; nil if there are none.
	guarded func(args [][]byte) [][]byte
	// watched returns the argument that has watched keys; nil if there is none.
	watched func(args [][]byte) []byte
	// hasToken is set if the first argument is a Token.
	hasToken bool
	// script is set if the command runs a script. Whether the script writes is known only when it runs.
	script bool
	// carriesShortage is set if the item may be proposed although the leader is short of memory or disk space; see AdmitShort.
	carriesShortage bool
	// bringsKeys is set if the item stores keys of another group or server. Its limit (Limited) applies only to search indexes.
	bringsKeys bool
	// countsAs are the flags that HasFlag reports for the item.
	countsAs command.Flags
	// standsFor is countsAs for an item whose arguments decide.
	standsFor func(args [][]byte) command.Flags
	// neverInParts is set if the item is refused when it is the content of an upload.
	neverInParts bool
	// unlimited is set if max-command-work does not apply to the item, because the cluster cannot go on without it.
	unlimited bool
	// repeated answers a command of clients as if it had succeeded, if its effect is there already; see AnswerRepeated.
	repeated func(ctx *commandContext) bool
}

// hooksOf returns the hooks of a command. Most commands have none.
func hooksOf(spec *command.Spec) internalHooks {
	h, _ := spec.Hooks.(internalHooks)
	return h
}

func internalCommands() []*command.Spec {
	const flags = command.Write | command.Internal
	return []*command.Spec{
		{Name: nameParameters, Usage: "name value [name value ...]", Group: "server",
			Summary: "Set replicated parameters", Flags: flags | command.AllGroups, Handler: handler(parametersCommand)},
		{Name: nameNode, Usage: "id address", Group: "server",
			Summary: "Put a node into the node table", Flags: flags, Handler: handler(nodeCommand)},
		{Name: nameForget, Usage: "id", Group: "server",
			Summary: "Take a node out of the node table", Flags: flags, Handler: handler(forgetCommand)},
		{Name: nameDigest, Usage: "", Group: "server",
			Summary: "Note the digest of all data", Flags: flags, Handler: handler(digestCommand)},
	}
}

// SetParameters returns the item that sets replicated parameters. The values must be valid. The item answers OK.
func SetParameters(settings ...Setting) []byte {
	words := []string{nameParameters}
	for _, s := range settings {
		words = append(words, s.Name, s.Value)
	}
	return item(words...)
}

// SetNode returns the item that sets the address at which clients reach a node.
func SetNode(id, addr string) []byte { return item(nameNode, id, addr) }

// ForgetNode returns the item that removes a node from the node table.
func ForgetNode(id string) []byte { return item(nameForget, id) }

// TakeDigest returns the item that makes every node calculate the digest of its data. The item answers with an array: the entry's
// index, and the digest in hexadecimal.
func TakeDigest() []byte { return item(nameDigest) }

func parametersCommand(ctx *commandContext) {
	next := ctx.state.parameters
	for i := 1; i+1 < len(ctx.Args); i += 2 {
		if err := next.setAt(ctx.state.Level, string(ctx.Args[i]), string(ctx.Args[i+1])); err != nil {
			ctx.Out.Error("ERR CONFIG SET failed (possibly related to argument '" + string(ctx.Args[i]) + "') - " + err.Error())
			return
		}
	}
	if next.requirePass != ctx.state.parameters.requirePass {
		users := ctx.state.users
		ctx.spendUser(users.Named(acl.Default))
		ctx.setUsers(users.With(users.Named(acl.Default).WithPassword(next.requirePass)))
	}
	ctx.setParameters(next)
	ctx.state.sharedChanged()
	ctx.Out.Status("OK")
}

// setParameters replaces the replicated parameters.
func (ctx *commandContext) setParameters(next parameters) {
	ctx.state.parameters = next
	ctx.state.resize()
	ctx.machine.updateObserver()
}

// A NodeAddr is the address at which clients reach a node.
type NodeAddr struct{ ID, Addr string }

func nodeCommand(ctx *commandContext) {
	n := NodeAddr{string(ctx.Args[1]), string(ctx.Args[2])}
	nodes := slices.DeleteFunc(slices.Clone(ctx.state.nodes), n.sameID)
	at, _ := slices.BinarySearchFunc(nodes, n, func(a, b NodeAddr) int { return strings.Compare(a.ID, b.ID) })
	ctx.state.nodes = slices.Insert(nodes, at, n)
	ctx.machine.publishNodes(ctx.state.nodes)
	ctx.Out.Status("OK")
}

func forgetCommand(ctx *commandContext) {
	n := NodeAddr{ID: string(ctx.Args[1])}
	ctx.state.nodes = slices.DeleteFunc(slices.Clone(ctx.state.nodes), n.sameID)
	ctx.machine.publishNodes(ctx.state.nodes)
	ctx.machine.dropSelected(ofNode(n.ID, 0))
	ctx.Out.Status("OK")
}

func (n NodeAddr) sameID(o NodeAddr) bool { return n.ID == o.ID }

// Nodes returns the node table, ordered by id. It returns at once, even while an entry is being applied.
func (m *Machine) Nodes() []NodeAddr {
	if nodes := m.nodes.Load(); nodes != nil {
		return *nodes
	}
	return nil
}

// ClientAddr returns the address of the node with an id in the node table, or "". It returns at once, like Nodes.
func (m *Machine) ClientAddr(id string) string {
	for _, n := range m.Nodes() {
		if n.ID == id && id != "" {
			return n.Addr
		}
	}
	return ""
}

// publishNodes makes a node table visible to Nodes. The caller must not change the slice afterwards.
func (m *Machine) publishNodes(nodes []NodeAddr) { m.nodes.Store(&nodes) }

// item returns the item of a command in database 0. The words are the command's name and its arguments.
func item(words ...string) []byte {
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(w)
	}
	return logitem.Append(nil, 0, args)
}
