package coordinator

import (
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// A Command is a command of a transaction, in database 0.
type Command struct {
	Spec *command.Spec
	Args [][]byte
}

// A Plan divides the commands of a transaction among the groups of their keys.
type Plan struct {
	Parts []*Part // ordered by group
	// Home is the group of the first key. It also runs the commands without keys.
	Home int

	commands []Command
	routes   []route // for each command
	groupOf  func(slot int) int
	owners   []int // the results of groupOf, in the order of the calls
}

// A Part is one group's share of a transaction.
type Part struct {
	Group  int
	Pieces []Piece
	Steps  []fsm.PartStep // for the pieces of commands that span groups
}

// A Piece is what one group runs for a command.
type Piece struct {
	Command int // its index in the transaction
	Args    [][]byte
	Lends   bool // another group runs the command, on copies of this group's keys
}

// A route says where the replies to a command come from.
type route struct {
	parts   []*Part // in the order of the command's keys
	keys    []splitKey
	problem string // if not empty, the command is invalid, and this is its reply
}

// A splitKey is a key of a command that was split.
type splitKey struct {
	name []byte
	part int // an index into route.parts
}

// Divide makes the plan for some commands. groupOf returns the group that owns a slot. The groups in watched get a part even if they have
// no command. If the commands cannot span groups, Divide returns an error text.
func Divide(commands []Command, watched []int, groupOf func(slot int) int) (_ *Plan, problem string) {
	p := &Plan{commands: commands, routes: make([]route, len(commands)), groupOf: groupOf}
	for _, group := range watched {
		p.part(group)
	}
	p.Home = p.findHome()
	var owners []int // of the keys of one command
	for i, c := range commands {
		owners = owners[:0]
		c.Spec.EachKey(c.Args, func(key []byte, _ bool) { owners = append(owners, p.owner(key)) })
		switch {
		case len(owners) == 0:
			p.addWhole(i, p.Home)
		case slices.Min(owners) == slices.Max(owners):
			p.addWhole(i, owners[0])
		case c.Spec.DynamicKeysOption(c.Args) != "":
			return nil, errs.CrossSlot
		case c.Spec.Spread.Scope == command.ScopeEachSlot && c.Spec.SlotOf(c.Args) != command.NoSlot:
			p.addSplit(i, owners)
		default:
			p.addBorrowed(i, owners)
		}
	}
	return p, ""
}

// Groups returns the groups of the parts.
func (p *Plan) Groups() []int {
	groups := make([]int, len(p.Parts))
	for i, part := range p.Parts {
		groups[i] = part.Group
	}
	return groups
}

func (p *Plan) owner(key []byte) int {
	group := p.groupOf(int(command.Slot(key)))
	p.owners = append(p.owners, group)
	return group
}

// findHome returns the group of the first key, and makes sure that it has a part. Without any key, it returns the first group that has one.
func (p *Plan) findHome() (home int) {
	for _, c := range p.commands {
		found := false
		c.Spec.EachKey(c.Args, func(key []byte, _ bool) {
			if !found {
				home, found = p.owner(key), true
			}
		})
		if found {
			return p.part(home).Group
		}
	}
	if len(p.Parts) == 0 {
		p.part(0)
	}
	return p.Parts[0].Group
}

// part returns the part of a group, and adds it if there is none.
func (p *Plan) part(group int) *Part {
	at, found := p.search(group)
	if !found {
		p.Parts = slices.Insert(p.Parts, at, &Part{Group: group})
	}
	return p.Parts[at]
}

func (p *Plan) search(group int) (at int, found bool) {
	return slices.BinarySearchFunc(p.Parts, group, func(part *Part, group int) int { return cmp.Compare(part.Group, group) })
}

func (p *Plan) addPiece(i, group int, args [][]byte) *Part {
	part := p.part(group)
	part.Pieces = append(part.Pieces, Piece{Command: i, Args: args})
	p.routes[i].parts = append(p.routes[i].parts, part)
	return part
}

func (p *Plan) addWhole(i, group int) { p.addPiece(i, group, p.commands[i].Args) }

// addStep describes the last piece of the part.
func (part *Part) addStep(step fsm.PartStep) {
	step.Command = len(part.Pieces) - 1
	part.Steps = append(part.Steps, step)
}

// distinct returns the groups among owners in the order in which they first occur, and for each owner its index in that list.
func distinct(owners []int) (groups, indexes []int) {
	indexes = make([]int, len(owners))
	for i, group := range owners {
		at := slices.Index(groups, group)
		if at < 0 {
			at = len(groups)
			groups = append(groups, group)
		}
		indexes[i] = at
	}
	return groups, indexes
}

// addSplit gives each group the command with only its own keys. owners has the group of each key.
func (p *Plan) addSplit(i int, owners []int) {
	c, r := p.commands[i], &p.routes[i]
	d, problem := DivisionOf(c.Spec, c.Args)
	if problem != "" {
		r.problem = problem
		return
	}
	groups, indexes := distinct(owners)
	r.keys = make([]splitKey, len(owners))
	for key, at := range indexes {
		r.keys[key] = splitKey{name: d.Keys[key*d.Step], part: at}
	}
	for at, group := range groups {
		args := append(make([][]byte, 0, 2+len(d.Keys)/2), c.Args[0])
		step := fsm.PartStep{Kind: fsm.StepSplit, Groups: []int{group}}
		if d.Conditional {
			step = fsm.PartStep{Kind: fsm.StepClaimed, Groups: groups}
		}
		for key := range indexes {
			if indexes[key] != at {
				continue
			}
			args = append(args, d.Keys[key*d.Step:][:d.Step]...)
			if d.Conditional {
				step.Keys = append(step.Keys, key)
			}
		}
		if d.Part != nil {
			args = d.Part(args)
		}
		p.addPiece(i, group, args).addStep(step)
	}
}

// DivisionOf returns how a command with command.ScopeEachSlot is split, with its Step set. If the command is invalid, it returns an error
// text.
func DivisionOf(spec *command.Spec, args [][]byte) (d command.Division, problem string) {
	d = command.Division{Keys: args[1:]}
	if spec.Spread.Divide != nil {
		d = spec.Spread.Divide(args)
	}
	d.Step = cmp.Or(d.Step, spec.Keys[0].Find.Step)
	switch {
	case d.Keys == nil:
		return d, cmp.Or(d.Problem, errs.CrossSlot)
	case len(d.Keys)%d.Step != 0:
		return d, errs.Arity(spec.FullName())
	}
	return d, ""
}

// addBorrowed gives each group the whole command, and says which keys are its own. The group of the first key runs it.
func (p *Plan) addBorrowed(i int, owners []int) {
	c := p.commands[i]
	groups, indexes := distinct(owners)
	refs, _ := c.Spec.AppendKeyRefs(nil, c.Args) // in the same order as owners. If the arguments are invalid, the handler says so
	for at, group := range groups {
		step := fsm.PartStep{Kind: fsm.StepBorrowed, Groups: groups}
		for key, ref := range refs {
			if indexes[key] == at {
				step.Keys = append(step.Keys, ref.Index)
			}
		}
		part := p.addPiece(i, group, c.Args)
		part.Pieces[len(part.Pieces)-1].Lends = at > 0
		part.addStep(step)
	}
}

// NumberKeys gives the steps of split commands the positions of their keys, which fsm.PartHead.Order needs.
func (p *Plan) NumberKeys() {
	for _, part := range p.Parts {
		for i := range part.Steps {
			step := &part.Steps[i]
			if step.Kind != fsm.StepSplit {
				continue
			}
			r := &p.routes[part.Pieces[step.Command].Command]
			for position, key := range r.keys {
				if r.parts[key.part] == part {
					step.Keys = append(step.Keys, position)
				}
			}
		}
	}
}
