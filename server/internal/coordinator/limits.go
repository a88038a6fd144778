package coordinator

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/output"
)

// MayExceedLimits reports whether a limit could stop one of the commands, so that a transaction that writes needs fsm.PartHead.Rehearsed.
func (p *Plan) MayExceedLimits() bool {
	isCostly := func(c Command) bool { return !fsm.IsCheap(c.Spec) }
	exchangesData := func(part *Part) bool {
		return slices.ContainsFunc(part.Steps, func(s fsm.PartStep) bool { return s.Kind != fsm.StepSplit })
	}
	return len(p.Parts) > 1 && (slices.ContainsFunc(p.commands, isCostly) || slices.ContainsFunc(p.Parts, exchangesData))
}

// AbortIn returns the reply to EXEC if a limit has stopped the transaction, and otherwise "". replies is as for Plan.Join.
func AbortIn(replies [][]byte) (text string) {
	for _, reply := range replies {
		elements := reply[output.ReplyHead(reply):]
		if len(elements) == 0 { // the group only has watched keys
			continue
		}
		text = output.ErrorText(cut(&elements))
		if !strings.HasPrefix(text, fsm.ReplyAborted) {
			return ""
		}
	}
	return text
}

// AbortInKept is like AbortIn, but for a reply for which IsKept has returned true.
func AbortInKept(kept []byte) (text string) {
	elements := output.ElementsOf(kept)
	return AbortIn(elements[min(repliesAt, len(elements)):])
}
