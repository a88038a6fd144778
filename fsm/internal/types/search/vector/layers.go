package vector

import (
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

// A graph with a single layer cannot lead a walk out of a large cluster of similar vectors. The cluster's nodes fill the walk's list of
// candidates, and few of them have a link to another cluster. Insertion walks too, so it also fails to make those links. Upper layers solve
// both problems, because each has fewer nodes of every cluster.
//
// A graph of Vamana begins with a single layer, as all nodes of a cluster below call.LevelProduction must build it. From that level on, it
// gets its upper layers in the order of the ids. graph.layered says how far that has come.

// allLayered is the value of graph.layered when every node has all of its layers.
const allLayered = math.MaxInt32 - 1

// AddLayers takes a bounded step toward giving a graph of Vamana its upper layers, and returns the work that it has done. An index that has
// never had a vector needs one call. It does nothing for other algorithms. It changes the index, as Set does.
//
// From call.LevelProduction on, call AddLayers before each Set, and set Query.Layers. Below that level, do neither.
func (x *Index) AddLayers() (work int64) {
	const maxRaised, maxIDs = 2, 1024
	if x.graph == nil || x.graph.layered == allLayered {
		return 0
	}
	e := x.editor
	var tally module.Tally
	end := min(e.layered+maxIDs, uint32(e.nodes.Len()))
	for raised := 0; raised < maxRaised && e.layered < end; {
		id := e.layered
		e.layered++
		tally.Spend(1)
		if e.lacksLayers(id) {
			e.walk.budget = budget{&tally, max(updateBudget/DefaultM, minDistances*e.space.work)}
			e.raise(id, e.drawHeight(id))
			raised++
		}
	}
	if int(e.layered) >= e.nodes.Len() {
		e.layered = allLayered
	}
	return int64(tally)
}

// lacksLayers reports whether id is a node that has only layer 0, but is due for more.
func (g *graph) lacksLayers(id uint32) bool { return g.drawHeight(id) > 1 && g.height(id) == 1 }

// raise adds layers to a node. It also links the node again in layer 0, which joins clusters that had no link between them.
func (e *editor) raise(id uint32, height int) {
	surroundings := e.surroundings(e.vector(id), height)
	for layer, near := range surroundings {
		surroundings[layer] = slices.DeleteFunc(near, func(c candidate) bool { return c.id == id })
	}
	e.byHeight.Delete(e.rank(id))
	e.links.Set(id, slices.Concat(e.links.Get(id), make([]links, height-e.height(id))))
	e.byHeight.Set(e.rank(id), struct{}{})
	e.nodesChanged()
	e.connect(id, surroundings)
}

// nearestSample does the job of the upper layers that are still missing, by measuring every node that will be in them. It returns the
// nearest of those nodes and start.
func (w *walk) nearestSample(start candidate) candidate {
	g := w.graph
	end := uint32(g.nodes.Len())
	if g.layered >= end {
		return start
	}
	w.spend(int64(end-g.layered) / 2)
	for id := g.layered; id < end; id++ {
		if !g.lacksLayers(id) {
			continue
		}
		w.spend(g.space.work)
		if d := g.space.distance(w.target, g.vector(id), ""); d < start.distance {
			start = candidate{d, id}
		}
	}
	return start
}
