package simulator

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/inject"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/fsm"
)

// upgrade restarts the nodes one by one with support for the newest feature level, and checks that the cluster then raises its level.
func (w *world) upgrade(i *inject.Injector) {
	for _, n := range i.Others(nil) {
		stopped := i.Stop(n)
		machineOf(n).level = fsm.NewestLevel
		stopped.End()
		i.Wait(i.Between(0, 2*time.Second))
	}
	if i.Chance(50) {
		inject.OneOf(inject.KillSome, inject.LosePower, inject.Isolate)(i)
	}
	if err := w.Recover(); err != nil {
		i.RecordViolation(err)
		return
	}
	i.RecordViolation(testbed.Await("the feature level does not rise", func() error {
		level, err := w.FeatureLevel()
		if err == nil && level != fsm.NewestLevel {
			return fmt.Errorf("it is %d", level)
		}
		return err
	}))
}

// visit lets a new node join, disturbs the larger cluster, and lets the node leave again. In a sharded cluster, the new node gets groups
// and slots during its stay, and is drained before it leaves.
func (w *world) visit(i *inject.Injector) {
	m, err := w.newMember(fmt.Sprint("g", len(w.machines)))
	if err != nil {
		i.Fail(err)
		return
	}
	guest := m.node
	m.level = fsm.NewestLevel
	m.join = addressesBesides(w.Nodes, nil)
	i.Note("%s joins", guest.ID)
	i.Fail(guest.Start())
	w.Nodes = append(w.Nodes, guest)
	disturb := inject.OneOf(inject.KillSome, inject.LosePower, inject.Isolate, inject.Transfer, w.crashAt)
	i.Wait(i.Between(0, time.Second))
	disturb(i)
	if err := testbed.Await(guest.ID+" does not get ready", guest.Ready); err != nil {
		i.RecordViolation(err)
		return
	}
	i.Note("%s leaves", guest.ID)
	if w.Spread {
		_, err := w.Ask("RAFT", "DRAIN", guest.ID)
		i.RecordViolation(err)
		disturb(i)
	}
	i.RecordViolation(w.removeMember(guest.ID))
	guest.Kill()
	w.Nodes = slices.DeleteFunc(w.Nodes, func(n *testbed.Node) bool { return n == guest })
}

// removeMember retries RAFT REMOVE until it succeeds. An attempt whose reply was lost may have removed the member, so "no node with this
// id" counts as success after such an attempt.
func (w *world) removeMember(id string) error {
	mayBeRemoved := false
	return testbed.AwaitFor(testbed.SettleTimeout, 200*time.Millisecond, id+" cannot be removed", func() error {
		_, err := w.Nodes[0].Ask(testbed.Timeout, "RAFT", "REMOVE", id)
		switch {
		case err == nil || !strings.Contains(err.Error(), "no node with this id"):
			mayBeRemoved = true
		case mayBeRemoved:
			return nil
		}
		return err
	})
}

// changeAddresses restarts one node or all of them with new cluster ports, sometimes after a power failure. Often another fault strikes
// before the nodes have found each other.
func (w *world) changeAddresses(i *inject.Injector) {
	moving := i.Minority()[:1]
	if i.Chance(40) {
		moving = i.Others(nil)
	}
	losePower := i.Chance(50)
	var stopped []inject.Active
	for _, n := range moving {
		stopped = append(stopped, i.Stop(n))
		if losePower {
			i.Fail(n.LosePower(i.Rand))
		}
		port := fmt.Sprint(20000 + i.Rand.IntN(1000))
		i.Note("%s gets the cluster port %s", n.ID, port)
		machineOf(n).settings["raft-port"] = port
	}
	for _, stop := range stopped {
		stop.End()
	}
	i.Wait(i.Between(0, time.Second))
	if i.Chance(60) {
		inject.OneOf(inject.KillSome, inject.Isolate, inject.Transfer, inject.PauseSome)(i)
	}
	i.RecordViolation(w.awaitWhole())
}
