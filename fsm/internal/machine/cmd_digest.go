package machine

import (
	"encoding/hex"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/state"
)

const nameDigest = "redraft-digest"

func digestCommands() []*command.Spec {
	return []*command.Spec{
		{Name: nameDigest, Group: "server", Summary: "Note the digest of all data",
			Flags: command.Write | command.Internal, Handler: Handler(digestCommand)},
	}
}

// TakeDigest returns the item that makes every node calculate the digest of its data. The item answers with an array: the entry's
// index, and the digest in hexadecimal.
func TakeDigest() []byte { return Item(nameDigest) }

func digestCommand(ctx *Context) {
	m, st := ctx.Machine, ctx.State
	sum := st.Sum()
	for i := range m.hooks {
		if add := m.hooks[i].Digest; add != nil {
			add(&sum)
		}
	}
	st.Digest = state.Digest{Index: st.Index, Hex: hex.EncodeToString(sum[:])}
	st.Digest.OfState = st.HashSnapshot()
	ctx.Out.Array(2)
	ctx.Out.Int(int64(st.Digest.Index))
	ctx.Out.Text(st.Digest.Hex)
}

// Digest returns the result of the last RAFT DIGEST. Its Index is 0 if there was none.
func (m *Machine) Digest() state.Digest {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.Digest
}
