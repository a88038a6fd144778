package uploads

import (
	"hash/crc32"
	"iter"
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/upload"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// This file makes the items of an upload. cmd_parts.go applies them.

const (
	// partBytes is the largest size of an item that carries a part. So a large write delays other writes by at most one part.
	partBytes = 1 << 20
	// partOverhead is an upper bound for the bytes of such an item that are not data.
	partOverhead = upload.MaxID + 128
	// harmlessBytes is the size above which a script or a Pub/Sub message counts as needing memory, because each node collects its parts.
	harmlessBytes = 64 << 20
)

// An Upload builds the items that are proposed in place of a long item: first Parts, in order, and then Last.
//
// A part answers OK or an error. It may be proposed again if its outcome is unknown. The last item applies the original item, and answers
// with that item's reply. It must not be proposed again unless it is certain that it was not applied. If a part is missing, the last item
// applies nothing; see IsIncomplete. If the last item never comes, the parts are dropped after a minute, or by DropParts.
type Upload struct {
	id       string
	size     int
	data     iter.Seq[[]byte]
	class    string // empty below call.LevelSizes
	checksum uint32 // of the parts so far
	named    bool   // the cluster has call.LevelProduction, so the error for missing parts names the ID
}

// NewUpload returns the Upload for an item, whose arguments must not change until the last part is made. The cluster must have reached
// call.LevelMigration. id is at most 256 bytes long, and must never be used for another item.
func NewUpload(m *machine.Machine, id string, whole logitem.Draft) *Upload {
	size := whole.Len()
	return &Upload{id: id, size: size, data: whole.Parts(partBytes - partOverhead), class: uploadClass(m, &whole, size),
		named: m.HasLevel(call.LevelProduction)}
}

// uploadClass returns the class of an item, which tells the leader whether to admit the parts while it is short of memory or disk space.
func uploadClass(m *machine.Machine, whole *logitem.Draft, size int) string {
	has := func(flag command.Flags) bool {
		return anyCommand(m, whole, func(spec *command.Spec, args [][]byte) bool { return m.CommandHasFlag(spec, args, flag) })
	}
	isScript := func(spec *command.Spec, _ [][]byte) bool { return spec.Script != 0 }
	isMessage := func(spec *command.Spec, _ [][]byte) bool { return spec.Is(command.PubSub) }
	switch {
	case !m.HasLevel(call.LevelSizes):
		return ""
	case has(command.DenyOOM), size > harmlessBytes && anyCommand(m, whole, isScript):
		return classGrows
	case size > harmlessBytes && anyCommand(m, whole, isMessage):
		if m.HasLevel(call.LevelDefaults) {
			return classMessage
		}
		return classGrows
	case m.HasLevel(call.LevelDefaults) && anyCommand(m, whole, isScript) && has(command.Write):
		return classScript
	case has(command.Write):
		return classWrites
	}
	return classOther
}

// anyCommand reports whether f is true for the item's command, or for any command nested in it.
func anyCommand(m *machine.Machine, d *logitem.Draft, f func(spec *command.Spec, args [][]byte) bool) bool {
	if spec, found := m.Commands().Lookup(d.Args); found == command.Found && f(spec, d.Args) {
		return true
	}
	for i := range d.Inner {
		if anyCommand(m, &d.Inner[i], f) {
			return true
		}
	}
	return false
}

// Parts yields the items that carry the parts. Each item has its own copy of the data.
func (u *Upload) Parts(yield func(item []byte) bool) {
	at := 0
	u.checksum = 0
	for data := range u.data {
		args := [][]byte{[]byte(namePart), []byte(u.id), []byte(strconv.Itoa(u.size)), []byte(strconv.Itoa(at)), data}
		if u.class != "" {
			args = append(args, []byte(u.class))
		}
		at += len(data)
		u.checksum = crc32.Update(u.checksum, crc32.IEEETable, data)
		if !yield(logitem.Append(make([]byte, 0, logitem.Size(args)), 0, args)) {
			return
		}
	}
}

// HasPart reports whether an item from Upload.Parts has been applied, and its upload still exists.
func HasPart(m *machine.Machine, part []byte) bool {
	_, args, err := logitem.Read(part, nil)
	if err != nil || len(args) < 5 || string(args[0]) != namePart {
		return false
	}
	offset, ok := number.ParseInt(args[3])
	m.RLock()
	defer m.RUnlock()
	return ok && offset+int64(len(args[4])) <= setOf(m.State()).Received(string(args[1]))
}

// Last returns the last item. Call it after Parts has yielded all parts. watched is nil, or holds the keys returned by
// transactions.Transactions.Vouch. If one of these keys has changed, the item drops the upload and answers with a null array, like an
// aborted transaction. Watched keys need call.LevelSizes.
func (u *Upload) Last(watched []byte) []byte {
	if u.class == "" {
		return machine.Item(nameRunParts, u.id, formatChecksum(u.checksum))
	}
	return machine.Item(nameRunParts, u.id, formatChecksum(u.checksum), u.class, string(watched))
}

// IsIncomplete reports whether errText, the error reply to the last item, says that parts were missing, so that nothing was applied. Below
// call.LevelProduction that error is UploadIncomplete, which an uploaded script could also return. From that level on, the upload's ID
// follows the text.
func (u *Upload) IsIncomplete(errText string) bool {
	return errText == incompleteUpload(u.id) || (!u.named && errText == UploadIncomplete)
}

func formatChecksum(sum uint32) string { return strconv.FormatUint(uint64(sum), 10) }

// Split returns the items of an Upload for an encoded item that may be longer than limit bytes. limit must be at least 1024. If the item
// fits, there are no parts, and lastItem is the item itself. The items count as writes that need memory.
func Split(id string, whole []byte, limit int) (parts iter.Seq[[]byte], lastItem []byte) {
	if len(whole) <= limit {
		return func(func([]byte) bool) {}, whole
	}
	u := split(id, whole, limit, "")
	for data := range u.data {
		u.checksum = crc32.Update(u.checksum, crc32.IEEETable, data)
	}
	return u.Parts, u.Last(nil)
}

// ProposeInParts calls propose for each item of Split, in order. From call.LevelSizes on, the items count as needing memory only if the
// original item does. If propose fails for an item that was split, ProposeInParts proposes DropParts, and returns the original error.
func ProposeInParts(m *machine.Machine, id string, whole []byte, limit int, propose func(item []byte) error) (err error) {
	if len(whole) <= limit {
		return propose(whole)
	}
	class := ""
	if _, args, _, err := m.ReadItem(whole, nil); err == nil {
		class = uploadClass(m, &logitem.Draft{Args: args}, len(whole))
	}
	defer func() {
		if err != nil {
			_ = propose(DropParts(id)) // if this fails too, the machine drops the parts a minute later
		}
	}()
	u := split(id, whole, limit, class)
	for part := range u.Parts {
		if err := propose(part); err != nil {
			return err
		}
	}
	return propose(u.Last(nil))
}

func split(id string, whole []byte, limit int, class string) *Upload {
	return &Upload{id: id, size: len(whole), data: slices.Chunk(whole, min(limit, partBytes)-partOverhead), class: class}
}

// DropParts returns the item that drops the parts of an upload that will not be completed. It answers OK.
func DropParts(id string) []byte { return machine.Item(nameDropParts, id) }
