package main

import (
	"bytes"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/ownership"
)

// A mover moves slots between the groups, one attempt at a time. It takes a single step in each call, so that writes, flushes and restores
// can happen at every stage. Package ownership describes the steps.
type mover struct {
	*world
	nodes []*node

	attempt   fsm.Attempt
	from, to  *node
	sender    *fsm.Sender // nil between attempts
	pageBytes int
}

// advance takes the next step of the attempt, or begins one.
func (m *mover) advance() {
	if m.sender == nil {
		m.begin()
		return
	}
	switch m.from.machine.Ownership().Stage {
	case ownership.Leaving, ownership.Frozen:
		m.copyKeys()
	case ownership.Given:
		m.handOver()
	default: // a flush has ended the attempt
		m.abort()
	}
}

// step applies an item of the move, and returns its answer.
func (m *mover) step(n *node, item []byte) (answer ownership.Answer, index uint64) {
	var status string
	if m.oneIn(20) {
		status = n.proposeInParts(item)
	} else {
		status = n.propose(item)
	}
	n.record(topicMoves, "step", item, status)
	return ownership.ParseStatus(status)
}

// begin begins an attempt to move the keys with the current tag to another group.
func (m *mover) begin() {
	for i, n := range m.nodes {
		if n.machine.Ownership().Serves(slotOf(m.tag), true) {
			m.from = n
			m.to = m.nodes[(i+1+m.IntN(2))%len(m.nodes)]
		}
	}
	source := m.from.machine.Ownership()
	moved := slotsOf(m.tag).Union(slotsOf(m.randomTag())).Intersect(source.Owned)
	m.attempt = fsm.Attempt{From: m.from.group, To: m.to.group, Number: source.LastAttempt + 1, Slots: moved}
	m.pageBytes = 300 << m.IntN(6)

	m.nodes[0].propose(changeMap(clustermap.Step{PlanMove: &clustermap.PlanMove{Slots: moved, To: m.to.group}}))
	m.step(m.from, fsm.Leave(m.attempt))
	m.step(m.to, fsm.Arrive(m.attempt))
	sender, err := m.from.machine.Send(m.attempt)
	m.from.record(topicMoves, "send", err)
	if err == nil {
		m.sender = sender
	}
}

// copyKeys sends the next page of keys. When no page is left, it gives the slots away if they are frozen, and otherwise sometimes freezes
// them.
func (m *mover) copyKeys() {
	keys, size, largest := m.sender.Pending()
	page, err := m.sender.Next(m.pageBytes)
	m.from.record(topicMoves, "page", keys, size, largest, err, m.sender.Rounds(), m.sender.SendsEffects(), m.sender.Receipt())
	m.pageBytes += 20 // so that the pages catch up with the writes

	switch {
	case err != nil || m.oneIn(200):
		m.abort()
	case page != nil:
		m.deliver(page)
	case m.from.machine.Ownership().Stage == ownership.Frozen:
		m.step(m.from, fsm.Give(m.attempt, m.sender.Receipt()))
	case m.oneIn(6):
		m.step(m.from, fsm.Freeze(m.attempt))
	}
}

// deliver applies a page at the target, and sometimes applies it twice.
func (m *mover) deliver(page []byte) {
	answer, _ := m.step(m.to, page)
	if m.oneIn(20) {
		answer, _ = m.step(m.to, page)
	}
	if answer != ownership.OK {
		m.abort()
	}
}

// handOver ends an attempt whose slots the source has given away. The source takes them back if the target refuses them.
func (m *mover) handOver() {
	a := m.attempt
	if m.oneIn(8) {
		m.step(m.to, fsm.CancelArrival(a))
	}
	answer, index := m.step(m.to, fsm.Take(a, m.from.machine.Ownership().Receipt))
	if answer == ownership.Taken {
		moved := clustermap.Moved{Slots: a.Slots, From: a.From, Attempt: a.Number, To: a.To, TakenAt: index}
		m.nodes[0].propose(changeMap(clustermap.Step{Moved: &moved}))
		m.step(m.from, fsm.Drop(a))
	} else {
		m.step(m.from, fsm.Retake(a))
	}
	m.end()
}

func (m *mover) abort() {
	m.step(m.from, fsm.Abort(m.attempt))
	m.step(m.to, fsm.CancelArrival(m.attempt))
	m.nodes[0].propose(changeMap(clustermap.Step{CancelMove: &clustermap.CancelMove{Slots: m.attempt.Slots, Reason: "aborted"}}))
	m.end()
}

func (m *mover) end() {
	m.sender.Close()
	m.sender = nil
}

// salvage copies the slots of the last group to group 0, as if the last group had lost its majority. The mover must not be used afterwards.
func (m *mover) salvage() {
	for m.sender != nil {
		m.advance()
	}
	root, lost := m.nodes[0], m.nodes[len(m.nodes)-1]
	m.step(m.nodes[1], fsm.Seal())
	root.propose(changeMap(clustermap.Step{Abandon: &lost.group}))
	status := root.propose(fsm.Fence(lost.group, 0, lost.machine.Ownership().LastAttempt))
	root.record(topicMoves, "fenced", fsm.ParseFenced(status))

	remains := lost.newMachine()
	must(remains.Restore(bytes.NewReader(lost.snapshot())))
	a := fsm.Attempt{From: lost.group, To: 0, Number: ownership.Fenced + 1, Slots: remains.Ownership().Owned}
	sender, totals, err := remains.SendSalvaged(a)
	must(err)
	defer sender.Close()
	m.step(root, fsm.Arrive(a))
	for {
		page, err := sender.Next(20_000)
		must(err)
		if page == nil {
			break
		}
		m.step(root, page)
	}
	receipt := sender.Receipt()
	receipt.Keys = totals.Keys
	receipt.Clock = totals.Clock
	m.step(root, fsm.Take(a, receipt))

	moved := clustermap.Moved{Slots: root.machine.ClusterMap().Group(a.From).Slots, From: a.From, Attempt: a.Number}
	root.propose(changeMap(clustermap.Step{Moved: &moved}))
	root.propose(changeMap(clustermap.Step{DropUnsealed: &lost.group}))
}

// changeMap returns the item for one step of the cluster map.
func changeMap(step clustermap.Step) []byte { return fsm.ChangeMap(clustermap.Do(step)) }
