//go:build !seededbug

package mover

import "context"

// holdAt does nothing. In a build with the tag seededbug, it lets the fault harness hold the Mover before a step.
func (*Mover) holdAt(context.Context, Step) {}
