package scripting

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
)

// IsCacheable reports whether args name a command that changes nothing, and whose reply depends only on the data. A function may keep such
// a reply in a variable of its library, because calling the command again does no harm.
func (h *Host) IsCacheable(args [][]byte) bool {
	spec, found := h.ctx.Machine.Callable().Lookup(h.realNames(args))
	if found != command.Found {
		return false
	}
	return spec.Is(command.ReadOnly) && !call.MayChange(spec) && !slices.Contains(spec.Tips, "nondeterministic_output")
}
