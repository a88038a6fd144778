// Package watch finds out whether keys have changed since a client named them in WATCH.
//
// WATCH does not need a log entry:
//
//  1. The client's node has a [Watcher] for the client. When an entry changes one of the watched keys, the node marks the Watcher.
//  2. EXEC fails immediately if the Watcher is marked. Otherwise the node proposes the transaction. Its item contains the watched keys
//     and the index of the last entry that the node has applied ([Keys]).
//  3. Other entries may come between that index and the transaction. When the transaction is applied, each node checks whether they
//     have changed a watched key. For this, the latest changes are replicated state ([Changes]).
//
// So it does not matter which node leads when the transaction is applied, or whether a node has received a snapshot meanwhile.
//
// A key that has expired still exists until an entry deletes it. If a key had already expired when it was watched, it counts as
// absent, and its deletion is not a change. If it expires later, this is a change, even before the key is deleted. To find that
// out, nodes must look up the key, so the item contains the names of keys and not only their hashes.
package watch

import "slices"

// A Key is a key of one of the databases.
type Key struct {
	DB   int
	Name string
}

// A Lookup looks up a key. An expired key exists until it is deleted. A database that does not exist has no keys.
type Lookup func(db int, name []byte) (exists, expired bool)

// A Watcher holds the keys that one client watches. It belongs to the client, and may be used only under the machine's lock.
// The zero Watcher watches nothing.
type Watcher struct {
	keys   []*watchLink
	names  map[Key]bool // the same keys as a set; nil until there are fewKeys of them
	marked bool
	place  int // index in Watchers.unmarked, while it is there
}

// A watchedKey is a key as it was when it was watched.
type watchedKey struct {
	Key
	expired bool // the key had expired, but had not been deleted yet
}

// hasExpired reports whether the key has expired since it was watched, and still exists.
func (k *watchedKey) hasExpired(lookup Lookup) bool {
	if k.expired {
		return false
	}
	exists, expired := lookup(k.DB, []byte(k.Name))
	return exists && expired
}

// A watchLink is one key of one Watcher. It is an element of the linked list of all Watchers of that key.
type watchLink struct {
	watchedKey
	by         *Watcher // nil once the key has changed and the link is no longer in any list
	next, prev *watchLink
}

// Marked reports whether a key has changed. A key that has expired, and is not deleted yet, does not count.
func (w *Watcher) Marked() bool { return w.marked }

// Len returns the number of keys.
func (w *Watcher) Len() int { return len(w.keys) }

// Unchanged reports whether all keys are as they were, as far as this node knows.
func (w *Watcher) Unchanged(lookup Lookup) bool {
	return !w.marked && !slices.ContainsFunc(w.keys, func(k *watchLink) bool { return k.hasExpired(lookup) })
}

// watches reports whether w watches a key.
func (w *Watcher) watches(key Key) bool {
	if w.names != nil {
		return w.names[key]
	}
	return slices.ContainsFunc(w.keys, func(k *watchLink) bool { return k.Key == key })
}

// fewKeys is how many keys a Watcher has before they are also stored in a map.
const fewKeys = 16

// Watchers are the Watchers of this node that watch something.
//
// A change to a key visits each Watcher of that key once, so its cost does not depend on how many other keys they watch. The other keys of
// a marked Watcher stay in their lists until Remove.
type Watchers struct {
	// Budget is how many watched keys DatabaseReplaced may look at. The caller sets it for each entry.
	Budget int

	unmarked []*Watcher
	byKey    map[Key]*watchLink // the head of each key's list

	isTentative bool
	undo        []func() // see BeginTentative
}

// Len returns how many different keys are watched, and have not changed since.
func (l *Watchers) Len() int { return len(l.byKey) }

// Any reports whether there is an unmarked Watcher.
func (l *Watchers) Any() bool { return len(l.unmarked) > 0 }

// Add makes w watch a key from now on, unless w already watches it or is marked.
func (l *Watchers) Add(w *Watcher, key Key, lookup Lookup) {
	if w.marked || w.watches(key) {
		return
	}
	if len(w.keys) == 0 {
		l.addUnmarked(w)
	}
	if l.byKey == nil {
		l.byKey = map[Key]*watchLink{}
	}
	exists, expired := lookup(key.DB, []byte(key.Name))
	added := &watchLink{watchedKey: watchedKey{key, exists && expired}}
	l.link(added, w)
	w.keys = append(w.keys, added)
	if len(w.keys) == fewKeys {
		w.names = map[Key]bool{}
		for _, k := range w.keys {
			w.names[k.Key] = true
		}
	} else if w.names != nil {
		w.names[key] = true
	}
}

// Remove makes w stop watching all keys, and clears its mark.
func (l *Watchers) Remove(w *Watcher) {
	if len(w.keys) > 0 && !w.marked {
		l.removeUnmarked(w)
	}
	for _, k := range w.keys {
		if k.by != nil {
			l.unlink(k)
		}
	}
	*w = Watcher{}
}

// link adds k, a key of w, to the list of its key.
func (l *Watchers) link(k *watchLink, w *Watcher) {
	k.by = w
	k.next = l.byKey[k.Key]
	if k.next != nil {
		k.next.prev = k
	}
	l.byKey[k.Key] = k
}

// unlink takes k out of the list of its key.
func (l *Watchers) unlink(k *watchLink) {
	if w := k.by; l.isTentative {
		l.onRollback(func() { l.link(k, w) })
	}
	switch {
	case k.prev != nil:
		k.prev.next = k.next
	case k.next != nil:
		l.byKey[k.Key] = k.next
	default:
		delete(l.byKey, k.Key)
	}
	if k.next != nil {
		k.next.prev = k.prev
	}
	k.by = nil
	k.next = nil
	k.prev = nil
}

func (l *Watchers) addUnmarked(w *Watcher) {
	w.marked = false
	w.place = len(l.unmarked)
	l.unmarked = append(l.unmarked, w)
}

func (l *Watchers) removeUnmarked(w *Watcher) {
	last := len(l.unmarked) - 1
	moved := l.unmarked[last]
	l.unmarked[w.place] = moved
	moved.place = w.place
	l.unmarked[last] = nil
	l.unmarked = l.unmarked[:last]
}

func (l *Watchers) mark(w *Watcher) {
	if !w.marked {
		l.removeUnmarked(w)
		w.marked = true
		if l.isTentative {
			l.onRollback(func() { l.addUnmarked(w) })
		}
	}
}

// KeyChanged marks the Watchers of a key that a command has changed.
func (l *Watchers) KeyChanged(key Key) {
	for k := l.byKey[key]; k != nil; {
		next := k.next
		l.mark(k.by)
		l.unlink(k)
		k = next
	}
}

// KeyExpired marks the Watchers of a key that is deleted because it has expired, except for those that began to watch it
// after it expired.
func (l *Watchers) KeyExpired(key Key) {
	for k := l.byKey[key]; k != nil; {
		next := k.next
		if k.expired {
			l.setExpired(k, false)
		} else {
			l.mark(k.by)
			l.unlink(k)
		}
		k = next
	}
}

// DatabaseReplaced marks the Watchers of keys that differ between a database and the one that takes its place. lookupOld looks keys up in
// the old database, and lookupNew in the new one. Once Budget is spent, all remaining Watchers are marked.
func (l *Watchers) DatabaseReplaced(db int, lookupOld, lookupNew Lookup) {
	for i := len(l.unmarked) - 1; i >= 0; i-- {
		w := l.unmarked[i] // iterate backwards, because mark replaces w with the last Watcher
		l.Budget -= len(w.keys)
		if l.Budget < 0 {
			l.mark(w)
			continue
		}
		for _, k := range w.keys {
			if k.DB == db && l.isReplaced(k, lookupOld, lookupNew) {
				l.mark(w)
				break
			}
		}
	}
}

// isReplaced reports whether a key changes when its database is replaced. An expired key counts as absent. If the key does not change,
// isReplaced updates k.expired to match the new database.
func (l *Watchers) isReplaced(k *watchLink, lookupOld, lookupNew Lookup) bool {
	existed, _ := lookupOld(k.DB, []byte(k.Name))
	exists, expired := lookupNew(k.DB, []byte(k.Name))
	switch {
	case !existed && !exists:
		return false
	case k.expired && !exists:
		l.setExpired(k, false)
		return false
	case k.expired && expired:
		return false
	case !existed && expired:
		l.setExpired(k, true)
		return false
	}
	return true
}

// StateReplaced is called after a snapshot has replaced the state. It marks the Watchers for which unchanged returns false.
func (l *Watchers) StateReplaced(unchanged func(w *Watcher) bool) {
	for i := len(l.unmarked) - 1; i >= 0; i-- {
		w := l.unmarked[i] // iterate backwards, as in DatabaseReplaced
		if !unchanged(w) {
			l.mark(w)
		}
	}
}

// MarkIf marks the Watchers that watch a key for which changed returns true.
func (l *Watchers) MarkIf(changed func(Key) bool) {
	l.StateReplaced(func(w *Watcher) bool {
		return !slices.ContainsFunc(w.keys, func(k *watchLink) bool { return changed(k.Key) })
	})
}
