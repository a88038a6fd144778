package snapshot

import (
	"errors"
	"fmt"
)

// errLayout means that the items of a module's data are well formed, but are not the items that the caller expects.
var errLayout = errors.New("the layout is not the expected one")

// ReadModuleData makes Next call decode for the data that a module keeps outside keys, if accepts returns true for the module's ID. This
// takes precedence over SkipModuleData. decode must finish by calling ModuleReader.End. It returns a description of each piece that redraft
// cannot store. If decode fails, all of the data counts as unsupported. Next treats such pieces like keys of unsupported types; see
// SkipUnsupported.
func (r *Reader) ReadModuleData(accepts func(ModuleID) bool, decode func(*ModuleReader) (unsupported []string, err error)) {
	r.modules.acceptsData = accepts
	r.modules.readData = decode
}

// readModuleData reads module data that was accepted as described at ReadModuleData. The parameter at is the offset of its opcode.
func (r *Reader) readModuleData(at int64, id ModuleID) error {
	m := &ModuleReader{r: r, id: id, tolerant: true}
	unsupported, err := r.modules.readData(m)
	if err != nil {
		unsupported = []string{fmt.Sprintf("version %d of the data of the module type %s (%v)", id.Version, id.Name, err)}
	}
	if !m.ended {
		if err := r.skipModuleParts(); err != nil {
			return err
		}
	}
	for _, what := range unsupported {
		problem := &UnsupportedError{Offset: at, What: what, Skippable: true}
		if err := r.skipOrFail(problem, func() error { return nil }, &r.skipped.ModuleData); err != nil {
			return err
		}
	}
	return nil
}

// End checks that no item is left, and returns the first error.
func (m *ModuleReader) End() error {
	if !m.ended {
		m.begin(itemEnd, itemEnd)
	}
	return m.err
}

// unexpected returns the error for an item of the wrong kind. A tolerant reader skips the item, so that it stays at an item boundary and
// the remaining items can be skipped too.
func (m *ModuleReader) unexpected(kind, want uint64) error {
	if !m.tolerant {
		return m.r.corrupt("a value of the module type %s has an item of kind %d where %d belongs", m.id.Name, kind, want)
	}
	if kind != itemEnd {
		if err := m.r.skipTagged(itemLayouts, kind-1); err != nil {
			return err
		}
	}
	return errLayout
}
