package fsm

import (
	"iter"

	"github.com/redraftdb/redraft/fsm/internal/components/uploads"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// Error replies for items that are proposed in parts.
const (
	UploadIncomplete = uploads.UploadIncomplete // earlier parts are missing
	UploadsFull      = uploads.UploadsFull      // the first part should be proposed again later
)

// An Upload splits an item that is too large for one entry. Propose its Parts in order, and then Last.
type Upload = uploads.Upload

// NewUpload returns the Upload for an item, whose arguments must not change until the last part has been made. id must never be used for
// another item.
func (m *Machine) NewUpload(id string, item logitem.Draft) *Upload {
	return uploads.NewUpload(m.core(), id, item)
}

// HasPart reports whether an item from Upload.Parts has been applied, and its upload still exists.
func (m *Machine) HasPart(part []byte) bool { return uploads.HasPart(m.core(), part) }

// ProposeInParts splits an item as Split does, and calls propose for each result, in order. After an error it proposes DropParts, and
// returns that first error.
func (m *Machine) ProposeInParts(id string, whole []byte, limit int, propose func(item []byte) error) (err error) {
	return uploads.ProposeInParts(m.core(), id, whole, limit, propose)
}

// Split returns the items to propose in place of an encoded item that may be longer than limit bytes. limit must be at least 1024. If the
// item fits, there are no parts, and lastItem is the item itself.
func Split(id string, item []byte, limit int) (parts iter.Seq[[]byte], lastItem []byte) {
	return uploads.Split(id, item, limit)
}

// DropParts returns the item that drops the parts of an upload that will not be completed.
func DropParts(id string) []byte { return uploads.DropParts(id) }

// MaxUpload returns the value of max-upload-bytes: no item can be longer.
func (m *Machine) MaxUpload() int64 { return uploads.MaxBytes(m.core().Settings()) }

// UploadedBytes returns how many bytes of Used are parts of items that have not run yet.
func (m *Machine) UploadedBytes() int64 { return uploads.Of(m.core()).Bytes() }

// SetSpareMemory tells the machine how many more bytes the process may use. This affects only how uploads are allocated, never a result.
func (m *Machine) SetSpareMemory(bytes int64) { uploads.Of(m.core()).SetSpareMemory(bytes) }
