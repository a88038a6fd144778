package machine

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/settings"
)

// SettingsOf returns the replicated parameters for the handler of a data type that declares its own.
//
// ok is false while the target of a move repeats the command as an effect (call.Effects), because only call.Parameters travel with
// effects. The handler must then use its defaults, and must not refuse the command because of a parameter. So if another value has decided
// what the command stores, the handler must state its effects, or mark them as incomplete.
func SettingsOf(c *call.Context) (_ *settings.Values, ok bool) {
	h, ok := c.Host.(host)
	if !ok {
		return nil, false
	}
	return &h.ctx.State.Settings, true
}
