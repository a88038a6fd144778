package simdisk

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
)

// A change is what one operation has done to names. It reaches the disk as a whole or not at all.
type change []edit

// An edit gives a name to an inode, or removes the name if the inode is nil.
type edit struct {
	place
	to *inode
}

// commit makes the change durable.
func (c change) commit() {
	for _, e := range c {
		if e.to == nil {
			delete(e.dir.durable, e.name)
		} else {
			e.dir.durable[e.name] = e.to
		}
	}
}

// touches reports whether the change concerns one of the given places.
func (c change) touches(places map[place]bool) bool {
	return slices.ContainsFunc(c, func(e edit) bool { return places[e.place] })
}

func (c change) addPlacesTo(places map[place]bool) {
	for _, e := range c {
		places[e.place] = true
	}
}

// record notes a change that was made to the real directory. The caller holds mu.
func (d *Disk) record(c ...edit) {
	for _, e := range c {
		d.setName(e.dir, e.name, e.to)
	}
	d.pending = append(d.pending, c)
}

// setName makes a current name in dir refer to target, or removes the name if target is nil. It leaves the durable names alone. The caller
// holds mu.
func (d *Disk) setName(dir *inode, name string, target *inode) {
	if old := dir.names[name]; old != nil {
		old.links--
		if old.links == 0 {
			d.used -= old.space()
		}
	}
	if target == nil {
		delete(dir.names, name)
		return
	}
	dir.names[name] = target
	target.links++
	if target.links == 1 {
		d.used += target.space()
	}
}

// syncDir commits the pending changes in a directory. A rename between directories may depend on earlier changes elsewhere, so it commits
// those too. The caller holds mu.
func (d *Disk) syncDir(dir *inode) error {
	needed := map[place]bool{}
	chosen := make([]bool, len(d.pending))
	for i, c := range slices.Backward(d.pending) {
		chosen[i] = c.touches(needed) || slices.ContainsFunc(c, func(e edit) bool { return e.dir == dir })
		if chosen[i] {
			c.addPlacesTo(needed)
		}
	}
	var stillPending []change
	for i, c := range d.pending {
		if chosen[i] {
			c.commit()
		} else {
			stillPending = append(stillPending, c)
		}
	}
	d.pending = stillPending
	return d.collect()
}

// collect forgets the files and directories that no crash can bring back. The caller holds mu.
func (d *Disk) collect() error {
	pendingChildren := map[*inode][]*inode{}
	for _, c := range d.pending {
		for _, e := range c {
			pendingChildren[e.dir] = append(pendingChildren[e.dir], e.to)
		}
	}
	reachable := map[*inode]bool{}
	var visit func(n *inode)
	visit = func(n *inode) {
		if n == nil || reachable[n] {
			return
		}
		reachable[n] = true
		for _, child := range n.durable {
			visit(child)
		}
		for _, child := range pendingChildren[n] {
			visit(child)
		}
	}
	visit(d.top)
	d.pending = slices.DeleteFunc(d.pending, func(c change) bool {
		return !slices.ContainsFunc(c, func(e edit) bool { return reachable[e.dir] })
	})
	return d.attic.keepOnly(reachable)
}

// attic holds hard links to the files that have lost their last name, for as long as a crash could bring the name back.
type attic struct {
	dir   string
	paths map[*inode]string
	added int
}

func (a *attic) empty() error {
	a.paths = map[*inode]string{}
	return errors.Join(os.RemoveAll(a.dir), os.Mkdir(a.dir, 0o700))
}

// save links the file at path into the attic, if path is the file's only remaining name. n may be nil, or a directory.
func (a *attic) save(n *inode, path string) error {
	if n == nil || n.isDir() || n.links > 1 || a.paths[n] != "" {
		return nil
	}
	a.added++
	link := filepath.Join(a.dir, strconv.Itoa(a.added))
	if err := os.Link(path, link); err != nil {
		return err
	}
	a.paths[n] = link
	return nil
}

func (a *attic) keepOnly(wanted map[*inode]bool) (err error) {
	for n, path := range a.paths {
		if !wanted[n] {
			err = errors.Join(err, os.Remove(path))
			delete(a.paths, n)
		}
	}
	return err
}
