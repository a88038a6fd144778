package vector

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/ordered"
)

// An update cannot be interrupted, so its work is limited by a budget that all vectors of the document share. Typical options and documents
// need only a small fraction of the budget. When it is exhausted, the editor chooses links with less care.
const (
	updateBudget = 25_000_000 // units of work
	minDistances = 1000       // each vector's share pays for at least this many distances, however many vectors there are
)

// fewLinks is the number of incoming links at which a node is in danger of not being found. The editor tries not to go below it.
const fewLinks = 2

// An editor inserts and deletes the nodes of a graph. Its tables are derived from the graph, and searches do not need them.
type editor struct {
	*graph
	ef int

	byBlob   ordered.Map[string, uint32] // maps each vector to its node
	byHeight pairSet                     // all nodes, in the order that the method rank defines
	unused   pairSet                     // the free ids below nodes.Len(), as the first and last id of each range

	walk walk // reused for its buffers; its budget also pays for choosing links
}

func newEditor(g *graph, ef int) *editor {
	return &editor{graph: g, ef: max(ef, g.m), byBlob: ordered.NewMap[string, uint32](), byHeight: newPairSet(), unused: newPairSet(),
		walk: walk{graph: g}}
}

// update removes some vectors from a document and adds others, within a budget of roughly maxWork units. It returns the work done.
func (e *editor) update(doc uint32, removed, added []Vector, maxWork int64) int64 {
	var work module.Tally
	share := budget{&work, max(maxWork/int64(len(removed)+len(added)), minDistances*e.space.work)}
	for _, v := range removed {
		e.walk.budget = share
		if id, ok := ordered.Lookup(e.byBlob, v.blob); ok && e.nodes.Get(id).owners > 1 {
			e.removeOwner(id, doc)
		} else if ok {
			e.delete(id)
		}
	}
	for _, v := range added {
		e.walk.budget = share
		if id, ok := ordered.Lookup(e.byBlob, v.blob); ok {
			e.addOwner(id, doc)
		} else if v.finite() {
			e.insert(v, doc)
		}
	}
	return int64(work)
}

// intern replaces vectors with the equal vectors that the nodes already hold, so that their bytes are stored only once.
func (e *editor) intern(vectors []Vector) {
	for i, v := range vectors {
		if id, ok := ordered.Lookup(e.byBlob, v.blob); ok {
			vectors[i] = e.vector(id)
		}
	}
}

// insert adds a node with the lowest unused id, links it, and returns the id.
func (e *editor) insert(v Vector, doc uint32) (id uint32) {
	id = e.takeID()
	height := e.newHeight(id)
	surroundings := e.surroundings(v, height)
	e.create(id, v, doc, height)
	e.connect(id, surroundings)
	return id
}

// takeID returns the lowest unused id, which the caller must use.
func (e *editor) takeID() uint32 {
	free, _, ok := e.unused.PopMin()
	if !ok {
		return uint32(e.nodes.Len())
	}
	if free.first() < free.second() {
		e.unused.Set(pairOf(free.first()+1, free.second()), struct{}{})
	}
	return free.first()
}

// connect links a node with up to m of the nodes around it in each layer, in both directions.
func (e *editor) connect(id uint32, surroundings [][]candidate) {
	for layer, near := range surroundings {
		for i, other := range e.choose(near, e.m) {
			if i >= DefaultM && e.walk.exhausted() {
				break
			}
			e.offer(id, other, layer)
			e.offer(other, id, layer)
		}
		e.rescue(id, near, layer)
	}
}

// surroundings returns the nodes near v, nearest first, for each non-empty layer below height.
func (e *editor) surroundings(v Vector, height int) [][]candidate {
	if e.size == 0 {
		return nil
	}
	layers := make([][]candidate, min(height, e.height(e.entry)))
	share := e.walk.left / int64(len(layers)+1) // one share is left for choosing links
	e.walk.target = v
	e.walk.left = share
	near := e.walk.descend(len(layers)-1, 1)
	for layer := range slices.Backward(layers) {
		near = e.walk.search(near, layer, e.ef)
		layers[layer] = near
		e.walk.left += share
	}
	return layers
}

// create adds a node without links.
func (e *editor) create(id uint32, v Vector, doc uint32, height int) {
	e.nodes.Set(id, node{vector: v, first: doc, owners: 1})
	e.links.Set(id, make([]links, height))
	e.byBlob.Set(v.blob, id)
	e.byHeight.Set(e.rank(id), struct{}{})
	e.nodesChanged()
}

// delete removes a node with all its links, and repairs the paths that led through it.
func (e *editor) delete(id uint32) {
	for layer, old := range e.links.Get(id) {
		for _, to := range old.out {
			e.link(id, to, layer, false)
		}
		for _, from := range old.in {
			e.link(from, id, layer, false)
		}
		for _, from := range old.in {
			e.bypass(from, old.out, layer)
		}
		for _, to := range old.out {
			if len(e.in(to, layer)) < fewLinks && !e.walk.exhausted() {
				e.rescue(to, e.byDistance(to, slices.Concat(e.out(to, layer), old.in)), layer)
			}
		}
	}
	e.byBlob.Delete(e.vector(id).blob)
	e.byHeight.Delete(e.rank(id))
	e.release(id, id)
	e.nodesChanged()
}

// release marks the ids from first to last as unused. Only the last one may still have a node.
func (e *editor) release(first, last uint32) {
	e.nodes.Set(last, node{})
	e.links.Set(last, nil)
	e.unused.Set(pairOf(first, last), struct{}{})
}

// rank orders nodes by descending height, and then by id. The first node in this order is the entry point.
func (e *editor) rank(id uint32) pair { return pairOf(^uint32(e.height(id)), id) }

func (e *editor) nodesChanged() {
	highest, _, _ := e.byHeight.Min()
	e.entry = highest.second()
	e.size = e.byHeight.Len()
}

// bypass replaces the link that the node from had to a deleted node. targets are the nodes that the deleted node linked to. The new link
// goes to the nearest target that the remaining links do not already lead to (see covered). A node with few links accepts a covered target
// if there is no other, and once the budget is exhausted any target will do.
func (e *editor) bypass(from uint32, targets []uint32, layer int) {
	if e.walk.exhausted() && len(targets) > 0 {
		e.offer(from, targets[from%uint32(len(targets))], layer)
		return
	}
	e.walk.spend(int64(len(targets)))
	targets = slices.DeleteFunc(slices.Clone(targets), func(to uint32) bool { return !e.canLink(from, to, layer) })
	near := e.byDistance(from, targets)
	i := slices.IndexFunc(near, func(c candidate) bool { return !e.covered(c, e.out(from, layer)) })
	if i < 0 && len(near) > 0 && len(e.out(from, layer)) < e.m/2 {
		i = 0
	}
	if i >= 0 {
		e.offer(from, near[i].id, layer)
		e.offer(near[i].id, from, layer)
	}
}

// rescue adds incoming links to a node that has fewer than fewLinks. They come from the first nodes in nearby that have room for another
// outgoing link.
func (e *editor) rescue(id uint32, nearby []candidate, layer int) {
	for _, c := range nearby {
		if len(e.in(id, layer)) >= fewLinks {
			return
		}
		if len(e.out(c.id, layer)) < e.maxOut(layer) {
			e.offer(c.id, id, layer)
		}
	}
}

// offer adds a link if it can. If the source node then has too many links, it keeps only the best ones.
func (e *editor) offer(from, to uint32, layer int) {
	full := len(e.out(from, layer)) == e.maxOut(layer)
	if !e.canLink(from, to, layer) || (full && e.walk.exhausted()) {
		return
	}
	admitted := e.admit(from, to, layer)
	if !admitted {
		return
	}
	e.link(from, to, layer, true)
	if full {
		e.prune(from, layer)
	}
}

// admit reports whether the target node accepts a new incoming link. If the node already has maxIn incoming links, the new link competes
// with a small sample of them, and the longest link is dropped. If the source of the dropped link has few links, it is linked to the source
// of one of the winners instead. Otherwise it might become a dead end, which would split the graph if it is the entry point.
func (e *editor) admit(from, to uint32, layer int) bool {
	const sample = 8
	incoming := e.in(to, layer)
	if len(incoming) < e.maxIn() {
		return true
	}
	start := from % uint32(len(incoming)-sample+1)
	rivals := e.byDistance(to, withID(incoming[start:start+sample], from))
	loser := rivals[sample].id
	if loser != from {
		e.link(loser, to, layer, false)
	}
	for _, c := range rivals {
		if len(e.out(loser, layer)) < e.m/2 && e.canLink(loser, c.id, layer) && len(e.in(c.id, layer)) < e.maxIn() {
			e.link(loser, c.id, layer, true)
			break
		}
	}
	return loser != from
}

// prune reselects the links of a node that has one too many. As long as there is room, it spares targets with few incoming links.
func (e *editor) prune(from uint32, layer int) {
	targets := e.byDistance(from, e.out(from, layer))
	chosen := e.choose(targets, e.maxOut(layer))
	room := e.maxOut(layer) - len(chosen)
	for _, c := range targets {
		switch {
		case slices.Contains(chosen, c.id):
		case room > 0 && len(e.in(c.id, layer)) <= fewLinks:
			room--
		default:
			e.link(from, c.id, layer, false)
		}
	}
}

// choose picks at most limit targets for a node's links from candidates, which must be sorted by distance. It makes up to three passes:
//
//  1. It takes the candidates that no chosen target covers (see covered).
//  2. For Vamana, it also takes a covered candidate, unless a chosen target is more than alpha times nearer to it than the node is. This
//     pass stops at three quarters of limit, so that not every new link causes pruning. It is skipped for the metric IP, where a ratio
//     of distances is meaningless.
//  3. It takes the nearest remaining candidates until half of limit is reached, because one central node can cover all the others.
func (e *editor) choose(candidates []candidate, limit int) []uint32 {
	const alpha = 1.2
	chosen := make([]uint32, 0, limit)
	take := func(maxChosen int, wanted func(candidate) bool) {
		for _, c := range candidates {
			if len(chosen) < maxChosen && !slices.Contains(chosen, c.id) && wanted(c) {
				chosen = append(chosen, c.id)
			}
		}
	}
	take(limit, func(c candidate) bool { return !e.covered(c, chosen) })
	if e.vamana && e.space.metric != IP {
		take(limit*3/4, func(c candidate) bool { return !e.covered(candidate{c.distance / alpha, c.id}, chosen) })
	}
	take(limit/2, func(candidate) bool { return true })
	return chosen
}

// covered reports whether a node that links to the given targets needs no link to c, because a walk reaches c through one of the targets.
// Omitting such links spreads a node's links over all directions, and keeps the links that lead to other clusters of vectors.
func (e *editor) covered(c candidate, targets []uint32) bool {
	v := e.vector(c.id)
	for _, id := range targets {
		if e.walk.exhausted() {
			break
		}
		e.walk.spend(e.space.work)
		if e.space.covers(e.vector(id), v, c.distance) {
			return true
		}
	}
	return false
}

// byDistance returns nodes with their distances from origin, the nearest first.
func (e *editor) byDistance(origin uint32, ids []uint32) []candidate {
	e.walk.spend(int64(len(ids)) * (e.space.work + 2))
	v := e.vector(origin)
	sorted := make([]candidate, len(ids))
	for i, id := range ids {
		next := e.vector(ids[min(i+1, len(ids)-1)])
		sorted[i] = candidate{e.space.distance(v, e.vector(id), next.blob), id}
	}
	slices.SortFunc(sorted, compareCandidates)
	return sorted
}

// link adds or removes a link, and counts the work.
func (e *editor) link(from, to uint32, layer int, present bool) {
	e.walk.spend(workLink + int64(e.m/4))
	e.setLink(from, to, layer, present)
}
