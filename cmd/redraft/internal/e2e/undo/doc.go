// Package undo tests how operators get earlier states back: after a flush, from the files of running nodes, and from archives of groups.
package undo
