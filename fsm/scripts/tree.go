package scripts

import "strings"

// tree is an immutable map that is sorted by its keys: an AVL tree, in which a change copies one path. nil is the empty tree.
type tree[V any] struct {
	key          string
	value        V
	left, right  *tree[V]
	height, size int32
}

func (t *tree[V]) len() int {
	if t == nil {
		return 0
	}
	return int(t.size)
}

func (t *tree[V]) depth() int32 {
	if t == nil {
		return 0
	}
	return t.height
}

func (t *tree[V]) get(key string) (value V, found bool) {
	for t != nil {
		order := strings.Compare(key, t.key)
		switch {
		case order < 0:
			t = t.left
		case order > 0:
			t = t.right
		default:
			return t.value, true
		}
	}
	return value, false
}

// appendValues appends the values in the order of their keys.
func (t *tree[V]) appendValues(values []V) []V {
	if t == nil {
		return values
	}
	return t.right.appendValues(append(t.left.appendValues(values), t.value))
}

// with returns the tree with one more key. If it already has the key, the old value stays.
func (t *tree[V]) with(key string, value V) *tree[V] {
	switch {
	case t == nil:
		return &tree[V]{key: key, value: value, height: 1, size: 1}
	case key < t.key:
		return t.balanced(t.left.with(key, value), t.right)
	case key > t.key:
		return t.balanced(t.left, t.right.with(key, value))
	}
	return t
}

// without returns the tree without a key.
func (t *tree[V]) without(key string) *tree[V] {
	switch {
	case t == nil:
		return nil
	case key < t.key:
		return t.balanced(t.left.without(key), t.right)
	case key > t.key:
		return t.balanced(t.left, t.right.without(key))
	case t.right == nil:
		return t.left
	}
	next := t.right
	for next.left != nil {
		next = next.left
	}
	return next.balanced(t.left, t.right.without(next.key))
}

// withChildren returns a copy of a node with different children.
func (t *tree[V]) withChildren(l, r *tree[V]) *tree[V] {
	return &tree[V]{t.key, t.value, l, r, 1 + max(l.depth(), r.depth()), int32(1 + l.len() + r.len())}
}

// balanced is like withChildren, but rotates the result if the heights of the children differ by two.
func (t *tree[V]) balanced(l, r *tree[V]) *tree[V] {
	imbalance := l.depth() - r.depth()
	switch {
	case imbalance > 1 && l.left.depth() >= l.right.depth():
		return l.withChildren(l.left, t.withChildren(l.right, r))
	case imbalance > 1:
		return l.right.withChildren(l.withChildren(l.left, l.right.left), t.withChildren(l.right.right, r))
	case imbalance < -1 && r.right.depth() >= r.left.depth():
		return r.withChildren(t.withChildren(l, r.left), r.right)
	case imbalance < -1:
		return r.left.withChildren(t.withChildren(l, r.left.left), r.withChildren(r.left.right, r.right))
	}
	return t.withChildren(l, r)
}
