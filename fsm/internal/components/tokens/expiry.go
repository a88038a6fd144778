package tokens

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/seeded"
	"github.com/redraftdb/redraft/fsm/internal/state"
)

// expiredUpTo returns the time up to which tokens have expired, in ms since the epoch.
func expiredUpTo(st *state.State) int64 { return st.Clock - keepMillis(st) }

func keepMillis(st *state.State) int64 { return st.Settings.Int(paramKeep) * 1000 }

// due returns the time at which an entry is needed to remove expired tokens, or 0 if there are no tokens.
func (t *Tokens) due() int64 {
	store := t.store()
	if store.Len() == 0 {
		return 0
	}
	return store.Oldest() + keepMillis(t.machine.State()) + slack
}

// expiresAtEveryEntry reports whether every entry removes expired tokens.
//
// Below call.LevelProduction, machine.Hooks.Expire removes them instead. Because of slack, it can remove tokens before the time that
// due reports. That breaks the hook's contract, and lets the members of a group diverge.
func (t *Tokens) expiresAtEveryEntry() bool {
	return t.machine.State().Level >= call.LevelProduction && seeded.Bug != seeded.EarlyTokenExpiry
}

func (t *Tokens) beginEntry() {
	if t.expiresAtEveryEntry() {
		t.removeExpired(machine.ExpirePerEntry)
	}
}

func (t *Tokens) expire() {
	if !t.expiresAtEveryEntry() {
		t.removeExpired(machine.ExpirePerEntry)
	}
}

func (t *Tokens) removeExpired(limit int) { t.store().Expire(expiredUpTo(t.machine.State()), limit) }
