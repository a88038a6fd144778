package fsm

import (
	"errors"
	"hash/crc32"
	"iter"
	"math"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/upload"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// An item that is too large for an entry goes through the log in parts, which the state collects as an upload (package upload). No
// command sees an upload. A last item removes the upload, and runs its bytes as an item.
const (
	namePart      = "redraft-part"
	nameRunParts  = "redraft-run-parts"
	nameDropParts = "redraft-drop-parts"
)

const (
	// partBytes is the largest size of an item that carries a part. So a large write delays others by one part at most.
	partBytes = 1 << 20
	// partOverhead is an upper bound for the bytes of such an item that are not data.
	partOverhead = upload.MaxID + 128
	// bytesPerWorkLimit is the default of max-item-bytes. An item in parts gets the work limit of one item for each bytesPerWorkLimit.
	bytesPerWorkLimit = 16 << 20
)

func partCommands() []*command.Spec {
	const flags = command.Write | command.Internal
	grows := internalHooks{countsAs: command.Write | command.DenyOOM, neverInParts: true}
	return []*command.Spec{
		{Name: namePart, Usage: "id size offset data", Group: "server", Level: call.LevelMigration,
			Summary: "Add a part to an upload", Flags: flags, Handler: handler(partCommand), Hooks: grows},
		{Name: nameRunParts, Usage: "id checksum", Group: "server", Level: call.LevelMigration,
			Summary: "Apply the item that an upload contains", Flags: flags, Handler: handler(runPartsCommand), Hooks: grows},
		{Name: nameDropParts, Usage: "id", Group: "server", Level: call.LevelMigration,
			Summary: "Drop an upload", Flags: flags, Handler: handler(dropPartsCommand), Hooks: internalHooks{neverInParts: true}},
	}
}

// Split returns the items to propose instead of one that may be longer than limit bytes: first the parts, in order, and then the item last.
// If the item fits, there are no parts, and last is the item itself. Otherwise the cluster must have LevelMigration. limit must be
// at least 1024. id names the upload: it has at most 256 bytes, and must never be used for another item.
//
// A part answers OK or an error. It may be proposed again if its outcome is unknown. last applies the whole item and answers for
// it; it must not be proposed again unless it is certain that it was not applied. If a part is missing, last answers with an error
// that begins with TRYAGAIN, and applies nothing. If last never comes, the parts are dropped after a minute, or by DropParts.
//
// Each part is a copy, which is made when the sequence yields it. The item must not change until then.
func Split(id string, whole []byte, limit int) (parts iter.Seq[[]byte], last []byte) {
	if len(whole) <= limit {
		return func(func([]byte) bool) {}, whole
	}
	step, size := min(limit, partBytes)-partOverhead, strconv.AppendInt(nil, int64(len(whole)), 10)
	parts = func(yield func([]byte) bool) {
		for at := 0; at < len(whole); at += step {
			args := [][]byte{[]byte(namePart), []byte(id), size, strconv.AppendInt(nil, int64(at), 10), whole[at:min(len(whole), at+step)]}
			if !yield(logitem.Append(make([]byte, 0, logitem.Size(args)), 0, args)) {
				return
			}
		}
	}
	return parts, item(nameRunParts, id, uploadChecksum(whole))
}

// DropParts returns the item that drops the parts of an upload that will not be completed. It answers OK.
func DropParts(id string) []byte { return item(nameDropParts, id) }

// uploadChecksum returns the checksum of a whole item, as text. It shows if the parts of two items were mixed.
func uploadChecksum(whole []byte) string {
	return strconv.FormatUint(uint64(crc32.ChecksumIEEE(whole)), 10)
}

func partCommand(ctx *commandContext) {
	size, isSize := number.ParseInt(ctx.Args[2])
	offset, isOffset := number.ParseInt(ctx.Args[3])
	err := upload.ErrInvalid
	if isSize && isOffset && ctx.state.Level >= call.LevelMigration {
		p := upload.Part{ID: string(ctx.Args[1]), Size: size, Offset: offset, Data: ctx.Args[4]}
		limit := ctx.state.parameters.maxUpload
		if offset == 0 && ctx.machine.group != 0 && beginsSharedItem(p.Data) { // otherwise a data group could not even get a higher limit
			limit = math.MaxInt64
		}
		err = ctx.state.uploads.Add(p, ctx.Now, limit)
	}
	switch {
	case err == nil:
		ctx.Out.Status("OK")
	case errors.Is(err, upload.ErrMissing):
		ctx.Out.Error(errPartsMissing)
	case errors.Is(err, upload.ErrTooLarge):
		ctx.Out.Error(errUploadLength)
	case errors.Is(err, upload.ErrFull):
		ctx.Out.Error(errUploadsFull)
	default:
		ctx.Out.Error(errPartsInvalid)
	}
}

func runPartsCommand(ctx *commandContext) {
	whole := ctx.state.uploads.Take(string(ctx.Args[1]))
	switch {
	case whole == nil:
		ctx.Out.Error(errPartsMissing)
	case uploadChecksum(whole) != string(ctx.Args[2]) || !ctx.machine.mayRunUpload(whole):
		ctx.Out.Error(errPartsInvalid)
	default:
		// A context of its own, because the item may contain others, which run in Machine.inner.
		limit := ctx.state.workLimitOfUpload(len(whole))
		own := newContext(ctx.machine)
		own.Budget = limit
		ctx.machine.apply(own, whole, uint64(ctx.Random), ctx.Out)
		ctx.Overspend(limit - own.Budget)
	}
}

// mayRunUpload is CheckItem for the item that an upload contains. No node has checked that item before it got into the log. All nodes get
// the same result, even if they run different versions. It does not call Check, because handlers check the same.
func (m *Machine) mayRunUpload(whole []byte) bool {
	spec, args, _, err := m.readItem(whole, nil)
	if err != nil || !m.state.introduced(spec) {
		return false
	}
	h := hooksOf(spec)
	return !h.neverInParts && (h.check == nil || h.check(m, args) == nil)
}

func dropPartsCommand(ctx *commandContext) {
	ctx.state.uploads.Drop(string(ctx.Args[1]))
	ctx.Out.Status("OK")
}

// workLimitOfUpload returns the work limit for an item of size bytes that comes in parts: the usual limit times size / bytesPerWorkLimit,
// rounded up.
func (st *state) workLimitOfUpload(size int) int64 {
	times := int64(max(1, (size+bytesPerWorkLimit-1)/bytesPerWorkLimit))
	return min(st.itemWork(), call.UnboundedWork/times) * times
}
