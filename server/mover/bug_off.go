//go:build !seededbug

package mover

import "context"

// bug is the mistake that this build makes on purpose: none.
const bug = ""

// holdAt does nothing. In a build with the tag seededbug, it lets the fault harness hold the Mover before a step.
func (*Mover) holdAt(context.Context, Step) {}
