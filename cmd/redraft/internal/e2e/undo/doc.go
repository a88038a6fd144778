// Package undo tests how operators recover earlier states: after a flush, from the files of running nodes, and from archives of groups.
package undo
