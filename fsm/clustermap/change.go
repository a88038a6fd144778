package clustermap

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/slots"
)

// MaxGroups is the largest number of groups in a map.
const MaxGroups = 1024

// A Change is a list of steps that are applied together, or not at all. Its JSON is part of the log.
//
// A change may be applied late or twice. Most changes that were derived from a map set IfEpoch to that map's epoch, so that they fail in
// that case. docs/internals/formats/cluster-map.md says which steps don't need the epoch.
type Change struct {
	// IfEpoch, if not nil, is the epoch that the map must have. A new map has epoch 0.
	IfEpoch *uint64 `json:"if_epoch,omitempty"`
	Steps   []Step  `json:"steps"`
}

// A Step has exactly one field that is not nil.
type Step struct {
	SetMode      *Mode       `json:"set_mode,omitempty"`      // sets Map.Mode; Single needs a map without data groups
	SetBalancing *bool       `json:"set_balancing,omitempty"` // sets Map.Balancing
	SetRole      *Role       `json:"set_role,omitempty"`      // sets the role of a node
	AddGroup     *AddGroup   `json:"add_group,omitempty"`
	DropGroup    *int        `json:"drop_group,omitempty"` // removes a data group without slots; see Group.NeedsSeal
	SetMembers   *SetMembers `json:"set_members,omitempty"`
	Left         *Left       `json:"left,omitempty"`
	Report       *Report     `json:"report,omitempty"`
	PlanMove     *PlanMove   `json:"plan_move,omitempty"`
	CancelMove   *CancelMove `json:"cancel_move,omitempty"`
	Moved        *Moved      `json:"moved,omitempty"`
	Vacated      *Left       `json:"vacated,omitempty"` // adds a node to Group.Vacated, if it is leaving
	// DropUnsealed is like DropGroup, but does not require the group to be sealed. It is for a group that has permanently lost its
	// majority. Writes to slots that the group has just taken may be lost.
	DropUnsealed *int `json:"drop_unsealed,omitempty"`
	// Abandon adds a data group to Map.Abandoned. The group may have slots, and stays in the map until DropUnsealed.
	Abandon *int `json:"abandon,omitempty"`
}

// AddGroup adds a data group without slots, whose only member is its home node. It fails if that node already has a home group.
type AddGroup struct {
	Home    string `json:"home"`
	Founder uint64 `json:"founder"` // not 0; see Group.Founder
}

// SetMembers sets the home and the members of a data group. Former members that are not in Members are added to Group.Leaving.
type SetMembers struct {
	Group   int      `json:"group"`
	Home    string   `json:"home,omitempty"`
	Members []string `json:"members"`
}

// Left names a leaving node. As Step.Left it says that the leader of the group has removed the node.
type Left struct {
	Group int    `json:"group"`
	Node  string `json:"node"`
}

// Report sets the status of a data group, unless the map has a status from a later term.
type Report struct {
	Group  int    `json:"group"`
	Status Status `json:"status"`
}

// PlanMove marks slots as incoming at a group, except those that the group already has. It replaces earlier plans for
// the slots.
type PlanMove struct {
	Slots slots.Set `json:"slots"`
	To    int       `json:"to"`
}

// CancelMove cancels the plans for slots. An attempt to move them that is already under way may still succeed. If a reason is given, the
// move is recorded as Map.Failure.
type CancelMove struct {
	Slots  slots.Set `json:"slots"`
	Reason string    `json:"reason,omitempty"`
}

// Moved says that a group has taken slots from another group, whether or not the move is still planned. It does nothing if the map has
// already recorded this attempt or a later one.
//
// It fails if the target was dropped or abandoned, and the slots stay where they were. After DropGroup, this failure loses no
// writes: either no map has ever routed commands to the target, or it was sealed, and so cannot have taken the slots. After
// DropUnsealed or Abandon, writes may be lost.
type Moved struct {
	Slots   slots.Set `json:"slots"`
	From    int       `json:"from"`
	Attempt uint64    `json:"attempt"`
	To      int       `json:"to"`
	TakenAt uint64    `json:"taken_at"` // see Group.TakenAt
}

// Reasons why a change fails.
var (
	ErrEpoch     = errors.New("the cluster map has changed meanwhile")
	ErrNoGroup   = errors.New("there is no such group")
	ErrNotSpread = errors.New("the cluster is not spread over several groups")

	errStep    = errors.New("a change of the cluster map is invalid")
	errHasData = errors.New("a data group still exists, or still has slots")
	errNoSeal  = errors.New("the group has had slots, and is not sealed")
	errHasHome = errors.New("the node has a home group already")
	errTooMany = fmt.Errorf("a cluster has at most %d groups", MaxGroups)
)

// Do returns a change with the given steps and no condition on the epoch.
func Do(steps ...Step) Change { return Change{Steps: steps} }

// Encode returns the change as JSON.
func (c Change) Encode() []byte {
	b, _ := json.Marshal(c) // cannot fail
	return b
}

// DecodeChange decodes the output of Change.Encode. It rejects unknown fields, so a new field needs a feature level. Below that level, a
// change with the new field must be rejected with the same error.
func DecodeChange(b []byte) (c Change, err error) {
	err = decodeStrictly(b, &c)
	if err != nil {
		return Change{}, errStep // not err, because the error texts of encoding/json may differ between Go versions
	}
	return c, nil
}

// count returns the number of fields that are not nil.
func (s *Step) count() (n int) {
	for _, set := range []bool{s.SetMode != nil, s.SetBalancing != nil, s.SetRole != nil, s.AddGroup != nil, s.DropGroup != nil,
		s.SetMembers != nil, s.Left != nil, s.Report != nil, s.PlanMove != nil, s.CancelMove != nil, s.Moved != nil,
		s.Vacated != nil, s.DropUnsealed != nil, s.Abandon != nil} {
		if set {
			n++
		}
	}
	return n
}

// Apply returns the map after a change. It does not change m.
func (m *Map) Apply(c Change) (*Map, error) {
	if c.IfEpoch != nil && *c.IfEpoch != m.Epoch {
		return nil, ErrEpoch
	}
	next := *m
	next.Epoch++
	next.Groups = slices.Clone(m.Groups)
	next.Roles = slices.Clone(m.Roles)
	for _, s := range c.Steps {
		if err := next.step(s); err != nil {
			return nil, err
		}
	}
	next.indexOwners()
	return &next, nil
}

// step applies one step to m, which must not be shared yet. Its lists of nodes are still shared with the earlier map, so they are replaced
// rather than modified.
func (m *Map) step(s Step) error {
	switch {
	case s.count() != 1:
		return errStep
	case s.SetMode != nil:
		return m.setMode(*s.SetMode)
	case !m.IsSpread():
		return ErrNotSpread
	case s.SetBalancing != nil:
		m.Balancing = *s.SetBalancing
	case s.SetRole != nil:
		m.setRole(*s.SetRole)
	case s.AddGroup != nil:
		return m.addGroup(s.AddGroup)
	case s.DropGroup != nil:
		return m.dropGroup(*s.DropGroup, false)
	case s.DropUnsealed != nil:
		return m.dropGroup(*s.DropUnsealed, true)
	case s.Vacated != nil:
		return m.vacated(s.Vacated)
	case s.SetMembers != nil:
		return m.setMembers(s.SetMembers)
	case s.Left != nil:
		return m.left(s.Left)
	case s.Report != nil:
		return m.report(s.Report)
	case s.PlanMove != nil:
		return m.planMove(s.PlanMove)
	case s.CancelMove != nil:
		m.cancelMove(s.CancelMove)
	case s.Moved != nil:
		return m.moved(s.Moved)
	case s.Abandon != nil:
		return m.abandon(*s.Abandon)
	}
	return nil
}

func (m *Map) setMode(mode Mode) error {
	switch {
	case mode != Single && mode != Spread && mode != Gathering:
		return errStep
	case mode == Single && len(m.Groups) > 1:
		return errHasData
	case mode == Single:
		m.Roles = nil
		m.Balancing = false
	}
	m.Mode = mode
	return nil
}

func (m *Map) setRole(role Role) {
	m.Roles = slices.DeleteFunc(m.Roles, func(r Role) bool { return r.Node == role.Node })
	if role != (Role{Node: role.Node}) {
		m.Roles = append(m.Roles, role)
		slices.SortFunc(m.Roles, func(a, b Role) int { return strings.Compare(a.Node, b.Node) })
	}
}

// dataGroup returns the data group with the given number, or nil.
func (m *Map) dataGroup(number int) *Group {
	if number == 0 {
		return nil
	}
	return m.Group(number)
}

func (m *Map) addGroup(a *AddGroup) error {
	switch {
	case a.Home == "" || a.Founder == 0:
		return errStep
	case m.HomeGroup(a.Home) != nil:
		return errHasHome
	case len(m.Groups) == MaxGroups:
		return errTooMany
	}
	m.LastGroup++
	m.Groups = append(m.Groups, Group{Number: m.LastGroup, Home: a.Home, Founder: a.Founder, Members: []string{a.Home}})
	return nil
}

func (m *Map) dropGroup(number int, unsealed bool) error {
	g := m.dataGroup(number)
	switch {
	case g == nil:
		return ErrNoGroup
	case !g.Slots.IsEmpty():
		return errHasData
	case g.NeedsSeal() && !unsealed:
		return errNoSeal
	}
	m.Groups = slices.DeleteFunc(m.Groups, func(g Group) bool { return g.Number == number })
	return nil
}

// abandon adds a group to Map.Abandoned. It also cancels the plans that involve the group, and frees its home node to have another
// home group.
func (m *Map) abandon(number int) error {
	g := m.dataGroup(number)
	if g == nil {
		return ErrNoGroup
	}
	if !m.IsAbandoned(number) {
		m.Abandoned = append(slices.Clip(m.Abandoned), number)
	}
	m.cancelMove(&CancelMove{Slots: g.Slots.Union(g.Incoming)})
	g.Home = ""
	g.Founder = 0
	g.Status.Leader = ""
	return nil
}

func (m *Map) setMembers(s *SetMembers) error {
	g := m.dataGroup(s.Group)
	other := m.HomeGroup(s.Home)
	switch {
	case g == nil:
		return ErrNoGroup
	case !areNodes(s.Members) || (s.Home != "" && !slices.Contains(s.Members, s.Home)):
		return errStep
	case other != nil && other != g:
		return errHasHome
	}
	g.Leaving = slices.DeleteFunc(slices.Concat(g.Leaving, g.Members), func(id string) bool { return slices.Contains(s.Members, id) })
	g.Home = s.Home
	g.Members = s.Members
	g.trimVacated()
	return nil
}

// areNodes reports whether ids name at least one node, without duplicates.
func areNodes(ids []string) bool {
	sorted := slices.Sorted(slices.Values(ids))
	return len(ids) > 0 && sorted[0] != "" && len(slices.Compact(sorted)) == len(ids)
}

func (m *Map) left(l *Left) error {
	g := m.dataGroup(l.Group)
	if g == nil {
		return ErrNoGroup
	}
	g.Leaving = slices.DeleteFunc(slices.Clone(g.Leaving), func(id string) bool { return id == l.Node })
	g.trimVacated()
	return nil
}

func (m *Map) vacated(l *Left) error {
	g := m.dataGroup(l.Group)
	if g == nil {
		return ErrNoGroup
	}
	if slices.Contains(g.Leaving, l.Node) && !slices.Contains(g.Vacated, l.Node) {
		g.Vacated = append(slices.Clone(g.Vacated), l.Node)
	}
	return nil
}

// trimVacated removes nodes that are not leaving from Vacated.
func (g *Group) trimVacated() {
	g.Vacated = slices.DeleteFunc(slices.Clone(g.Vacated), func(id string) bool { return !slices.Contains(g.Leaving, id) })
}

func (m *Map) report(r *Report) error {
	g := m.dataGroup(r.Group)
	if g == nil {
		return ErrNoGroup
	}
	if r.Status.Term >= g.Status.Term {
		g.Status = r.Status
		g.Founder = 0
	}
	return nil
}

func (m *Map) planMove(p *PlanMove) error {
	g := m.Group(p.To)
	if g == nil || m.IsAbandoned(p.To) {
		return ErrNoGroup
	}
	m.cancelMove(&CancelMove{Slots: p.Slots})
	g.Incoming = g.Incoming.Union(p.Slots.Minus(g.Slots))
	return nil
}

func (m *Map) cancelMove(c *CancelMove) {
	for i := range m.Groups {
		m.Groups[i].Incoming = m.Groups[i].Incoming.Minus(c.Slots)
	}
	if c.Reason != "" {
		m.Failure = Failure{Epoch: m.Epoch, Slots: c.Slots, Reason: c.Reason}
	}
}

func (m *Map) moved(mv *Moved) error {
	from, to := m.Group(mv.From), m.Group(mv.To)
	switch {
	case from != nil && mv.Attempt <= from.LastAttempt:
		return nil
	case from == nil || to == nil || m.IsAbandoned(mv.To):
		return ErrNoGroup
	case from == to || !mv.Slots.Minus(from.Slots).IsEmpty():
		return errStep
	}
	from.Slots = from.Slots.Minus(mv.Slots)
	from.LastAttempt = mv.Attempt
	to.Slots = to.Slots.Union(mv.Slots)
	to.Incoming = to.Incoming.Minus(mv.Slots)
	to.TakenAt = max(to.TakenAt, mv.TakenAt)
	return nil
}
