package moves

import (
	"encoding/binary"
	"math"

	"github.com/zeebo/xxh3"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/tokens"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/move"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/wire"
)

// This file has the items that carry keys and tokens to the target.

// keysItem returns the item that carries a page, and the receipt that includes it. sent is the receipt for the earlier items.
func keysItem(a *ownership.Attempt, sent ownership.Receipt, file, access, records, tokens []byte) ([]byte, ownership.Receipt) {
	args := [][]byte{[]byte(nameMoveKeys), nil, file, access}
	if len(tokens) > 0 {
		args = [][]byte{[]byte(nameMoveTokens), nil, file, access, records, tokens}
	} else if len(records) > 0 {
		args = [][]byte{[]byte(nameMoveRecords), nil, file, access, records}
	}
	next := ownership.Receipt{Items: sent.Items + 1, Digest: digestPage(sent.Digest, args[2:])}
	for _, n := range []uint64{uint64(a.From), a.Number, next.Items, sent.Digest, next.Digest} {
		args[1] = binary.AppendUvarint(args[1], n)
	}
	return logitem.Append(make([]byte, 0, logitem.Size(args)), 0, args), next
}

// digestPage adds a page to a digest. The page consists of the item's arguments that follow the head argument.
func digestPage(digest uint64, page [][]byte) uint64 {
	for _, b := range page {
		digest = xxh3.HashSeed(b, digest)
	}
	return digest
}

func moveKeysCommand(ctx *machine.Context) {
	head := wire.NewReader(ctx.Args[1])
	page := ctx.Args[2:]
	source := head.Uvarint()
	number := head.Uvarint()
	sequence := head.Uvarint()
	before := head.Uvarint()
	after := head.Uvarint()
	answer := ownership.Invalid
	switch {
	case len(page) > 2 && ctx.State.Level < ctx.Spec.Level: // the source has reached this command's feature level before this group has
		answer = ownership.Busy
	case head.Done() && source <= math.MaxInt32 && digestPage(before, page) == after:
		ctx.Machine.ChangeOwnership(func(o *ownership.State) {
			var fresh bool
			answer, fresh = o.Receive(int(source), number, sequence, before, after)
			if !fresh {
				return
			}
			a := o.ArrivalFrom(int(source))
			loaded := loadPage(ctx, page, &a.Slots)
			if !loaded {
				answer = o.CancelArrival(a.Attempt)
			}
		})
	}
	ctx.Out.Status(answer.Status(0))
}

// loadPage stores the tokens and the whole keys of a page, and then applies its records. It returns false if something is damaged.
func loadPage(ctx *machine.Context, page [][]byte, arriving *slots.Set) bool {
	m, st := ctx.Machine, ctx.State
	file, access := page[0], page[1] // page[2] holds the records and page[3] the tokens, if present
	hasRecords := len(page) > 2
	if len(page) > 3 && page[3] != nil {
		ctx.SpendUnchecked(int64(len(page[3])))
		if err := tokens.Load(st, page[3], arriving); err != nil {
			return false
		}
	}
	if len(file) > 0 || !hasRecords {
		options := keyspace.ReadOptions{Limits: st.Settings.Data.Limits, Modules: st.Codecs()}
		keys, err := st.Databases[0].LoadBatch(file, access, arriving, options, m.HiddenKeyChanged)
		ctx.SpendUnchecked(int64(keys) * call.WorkStore)
		if err != nil || !hasRecords {
			return err == nil
		}
	}
	target := move.Target{DB: st.Databases[0], Slots: arriving, Commands: m.Commands(), Level: st.Level, Codecs: st.Codecs(),
		Changed: m.HiddenKeyChanged}
	work, ok := target.Load(page[2])
	ctx.SpendUnchecked(work)
	return ok
}
