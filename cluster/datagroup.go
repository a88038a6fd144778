package cluster

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/join"
)

// GroupOptions configure a data group on this node. Number and Machine are required. The group uses the node's timeouts and limits.
type GroupOptions struct {
	// Number is from 1 to 65535.
	Number int
	// Create makes this node create the group's log, with itself as the only voter, unless it has a directory for the group. A directory
	// that has never held stores, such as one left by a failed join, does not count. The caller must be sure that no node has such a log.
	Create bool
	// Members returns the ids of the nodes to ask when this node joins or recovers, or has no leader. Their addresses come from group 0.
	// It is called from any goroutine until the group has stopped, and must not wait.
	Members func() []string
	// Admit is called on the leader before a node joins. After an error that node asks again. nil admits every member of group 0.
	Admit func(id string) error
	// Machine is the state of the group. It must be new: nothing has been applied to it, and it has not been passed to an earlier
	// OpenGroup.
	Machine Machine
	// DataBytes, NeedsSpace and InitialItems do for this group what the same fields of Options do for group 0. Each may be nil.
	DataBytes    func() int64
	NeedsSpace   func(item []byte) bool
	InitialItems func() [][]byte
}

var errGroupOpen = errors.New("it is open already")

// checkGroupNumber returns an error unless a data group may have the number.
func checkGroupNumber(number int) error {
	if number < 1 || number > math.MaxUint16 {
		return fmt.Errorf("group %d: the number of a data group is 1 to %d", number, math.MaxUint16)
	}
	return nil
}

// OpenGroup starts a data group on this node, and returns when its Raft runs. The node continues with the group's directory, creates
// the group, or joins it. A node that has joined catches up and asks to become a voter by itself.
//
// If the directory is gone or damaged, the node takes no part in the group until a majority that excludes it has committed a new entry;
// see package join. OpenGroup tries until it succeeds, ctx ends, DropGroup or Close is called, or the node is refused for good. After an
// error it may be called again. ctx has no effect once OpenGroup has returned.
func (n *Node) OpenGroup(ctx context.Context, o GroupOptions) error {
	if err := checkGroupNumber(o.Number); err != nil {
		return err
	}
	if o.Machine == nil {
		return errors.New("cluster: a group needs a Machine")
	}
	if err := n.openDataGroup(ctx, &o); err != nil {
		return fmt.Errorf("opening group %d: %w", o.Number, err)
	}
	return nil
}

func (n *Node) openDataGroup(ctx context.Context, o *GroupOptions) error {
	ctx, change, err := n.hosted.begin(ctx, o.Number, nil)
	if err != nil {
		return err
	}
	defer n.hosted.end(o.Number)
	if _, err := n.group(o.Number); err == nil {
		return errGroupOpen
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	b := &groupBase{node: n, number: o.Number, options: n.groupOptions(o), log: n.log.With("group", o.Number),
		memberIDs: o.Members, admits: o.Admit}
	b.dir, err = n.dir.OpenGroup(o.Number, b.log)
	if err != nil {
		return err
	}
	b.joiner = b.newJoiner(b.findLeader, n.hosted.lastVote(o.Number, n.joiner.Started))
	change.joiner.Store(b.joiner)
	err = b.saveSkipEntries()
	if err == nil {
		err = b.enter(ctx, o.Create)
	}
	if err == nil {
		err = n.runGroup(*b)
	}
	if err != nil {
		b.dir.CloseGroup()
	}
	return err
}

// groupOptions returns the options of a data group: the node's options, without those that apply only to group 0.
func (n *Node) groupOptions(group *GroupOptions) *Options {
	o := n.options
	o.Machine = group.Machine
	o.DataBytes = group.DataBytes
	o.NeedsSpace = group.NeedsSpace
	o.InitialItems = group.InitialItems
	o.NodeID = n.id // the group may still have this id as a member; see join.Client.IDGiven
	o.Join = nil
	o.Discovery = nil
	o.Admit = nil
	o.WantsVote = nil
	o.Replica = false
	o.NodeItem = nil
	o.ForgetItem = nil
	o.LevelItem = nil
	o.Archive = nil
	o.OnSnapshot = nil
	o.OnLoad = nil
	o.OnReceive = nil
	o.SavedKeys = nil
	o.setDefaultFuncs()
	o.setDefaultReports()
	return &o
}

// enter creates, recovers or joins the data group. It returns once this node believes that it is a member, and may start Raft.
func (b *groupBase) enter(ctx context.Context, create bool) error {
	unused, err := b.dir.IsUnused()
	if err != nil {
		return err
	}
	if create && unused {
		return b.create()
	}
	if b.dir.Identity().ClusterID != "" {
		err := b.joiner.Recover(ctx)
		if join.Permanent(err) == nil { // success, or a temporary failure
			return err
		}
		// The leader refuses the recovery, for example because this node was removed. Joining is just as safe, because it takes the same
		// steps.
		err = b.dir.Save(func(id *datadir.Identity) { id.ClusterID, id.Loss, id.Members = "", nil, nil })
		if err != nil {
			return err
		}
	}
	return b.joiner.Join(ctx)
}

// create makes this node the first member of a new data group. group.checkState writes the first entry of the log.
func (b *groupBase) create() error {
	err := b.dir.Save(func(id *datadir.Identity) {
		b.node.becomeFirstMember(id)
		id.ClusterID = b.node.ClusterID()
		id.Bootstrapping = true
		id.Joining = false
	})
	if err == nil {
		b.log.Info(b.options.ClientAddr+" (this node) has created "+event.Subject(b.number), event.Membership.Attr())
	}
	return err
}

// DropGroup stops a data group on this node, if it is open, and deletes its directory. It cancels an OpenGroup of the same number.
// Proposals that are in flight may get an unknown outcome. DropGroup does not change the group's membership: to the other members, this
// node has lost its directory. After a crash the directory is either complete or gone.
func (n *Node) DropGroup(number int) error {
	return n.closeGroup(number, func() error { return n.dir.DropGroup(number) })
}

// closeGroup stops a data group, if it is open, and then calls remove for its directory.
func (n *Node) closeGroup(number int, remove func() error) error {
	if err := checkGroupNumber(number); err != nil {
		return err
	}
	_, _, err := n.hosted.begin(context.Background(), number, errGroupDropped)
	if err != nil {
		return err
	}
	defer n.hosted.end(number)
	if g, err := n.group(number); err == nil {
		n.hosted.remove(g)
		g.closeArchive()
		if err := g.stop(); err != nil {
			g.log.Warn("the stores of a group that is dropped could not be closed", "error", err)
		}
		g.dir.CloseGroup()
		n.hosted.noteStop(number)
		g.log.Info("this node drops its copy of " + event.Subject(number))
	}
	if err := remove(); err != nil {
		return fmt.Errorf("removing the directory of group %d: %w", number, err)
	}
	return nil
}

// StoredGroups returns the numbers of the data groups that have a directory on this node, open or not, in ascending order. If the node's
// directory cannot be read, that is logged, and the result may lack groups.
func (n *Node) StoredGroups() []int {
	numbers, err := n.dir.Groups()
	if err != nil {
		n.log.Warn("the directories of the data groups cannot be listed", "error", err)
	}
	return numbers
}
