package snapshot

import (
	"encoding/binary"
	"fmt"
)

// This file reads and writes the hash types that were added after RDB version 10: hashes with field deadlines, and hashes with templates. A
// template is a list of field names that several hashes can share.

// latestRedisDeadline is the latest deadline of a field that Redis accepts in a file.
const latestRedisDeadline = 1<<48 - 1

// A FieldVisitor receives a field of a hash, its value, and its deadline. The deadline is a positive number of ms since the epoch, or 0 for
// none. The same rules apply as for the visitor of Reader.Hash.
type FieldVisitor func(field, value []byte, deadline int64) error

// Fields reads the value of a hash of a type that came after version 10, and calls visit for its fields in file order.
func (r *Reader) Fields(t Type, visit FieldVisitor) error {
	var earliest int64
	if t == TypeHashMetadata || t == TypeHashListpackEx {
		var err error
		earliest, err = r.time()
		if err != nil {
			return err
		}
	}
	switch t {
	case TypeHashMetadata:
		return r.repeat(func() error { return r.redisField(earliest, visit) })
	case TypeHashMetadataPreGA: // the deadlines are absolute
		return r.repeat(func() error { return r.redisField(1, visit) })
	case TypeHashListpackEx, TypeHashListpackExPreGA:
		return r.packedFields(visit)
	case TypeValkeyHash:
		return r.repeat(func() error { return r.valkeyField(visit) })
	case TypeHashTemplatePack, TypeHashTemplatePackRef, TypeHashTemplate, TypeHashTemplateRef:
		return r.templateFields(t, visit)
	}
	return r.corrupt("a %s where a hash of a later version is wanted", t)
}

// pair reads a field and its value.
func (r *Reader) pair() (field, value []byte, err error) {
	field, _, err = r.scratch(&r.field)
	if err == nil {
		value, _, err = r.scratch(&r.value)
	}
	return field, value, err
}

// visited makes the Reader fail with err, the result of a visitor or a check, unless err is nil.
func (r *Reader) visited(err error) error {
	if err != nil {
		return r.badValue(err)
	}
	return nil
}

// redisField reads a number, a field and its value. The number is 0 for no deadline. Otherwise it is deadline - earliest + 1.
func (r *Reader) redisField(earliest int64, visit FieldVisitor) error {
	var n uint64
	if err := r.numbers(&n); err != nil {
		return err
	}
	var deadline int64
	if n != 0 {
		deadline = earliest + int64(n) - 1
		if n > latestRedisDeadline+1 || earliest < 0 || deadline < 0 || deadline > latestRedisDeadline {
			return r.corrupt("a deadline of a field that is out of range")
		}
	}
	field, value, err := r.pair()
	if err != nil {
		return err
	}
	return r.visited(visit(field, value, deadline))
}

// valkeyField reads a field, its value and its deadline, which is -1 for none.
func (r *Reader) valkeyField(visit FieldVisitor) error {
	field, value, err := r.pair()
	if err != nil {
		return err
	}
	deadline, err := r.time()
	switch {
	case err != nil:
		return err
	case deadline < NoExpiry:
		return r.corrupt("a deadline of a field that is out of range")
	case deadline == NoExpiry:
		return r.visited(visit(field, value, 0))
	default:
		return r.visited(visit(field, value, max(deadline, 1))) // 0 would mean no deadline, and 1 is equally in the past
	}
}

// packedFields reads a listpack of fields, values and deadlines.
func (r *Reader) packedFields(visit FieldVisitor) error {
	p, count, err := r.listpack()
	if err != nil {
		return err
	}
	if count%3 != 0 {
		return r.corrupt("fields, values and deadlines in %d elements", count)
	}
	var digits [2][maxDigits]byte
	for !p.end() {
		r.countElement()
		field := p.next()
		value := p.next()
		deadline := p.integer()
		if p.bad || deadline < 0 || deadline > latestRedisDeadline {
			return r.corrupt("a deadline of a field that is out of range")
		}
		if err := visit(field.view(&digits[0]), value.view(&digits[1]), deadline); err != nil {
			return r.badValue(err)
		}
	}
	return nil
}

// listpack reads and checks a listpack. It returns a cursor at its first element, and the number of elements.
func (r *Reader) listpack() (p listpackCursor, count int, err error) {
	lp, _, err := r.scratch(&r.value)
	if err != nil {
		return p, 0, err
	}
	count, err = ValidateListpack(lp)
	return listpackCursor{lp: lp, at: listpackHeader}, count, r.visited(err)
}

// fieldNames are the names of a template's fields. Each name is stored as a uvarint length followed by its bytes, so the names take hardly
// more memory than in the file.
type fieldNames []byte

func (f fieldNames) with(name []byte) fieldNames {
	return append(binary.AppendUvarint(f, uint64(len(name))), name...)
}

// cut returns the first name and the remaining names. f must not be empty.
func (f fieldNames) cut() (first []byte, rest fieldNames) {
	size, head := binary.Uvarint(f)
	end := head + int(size)
	return f[head:end:end], f[end:]
}

// template reads the operands of opTemplate: an id and field names. The Reader keeps them for the hashes that refer to the id.
func (r *Reader) template() error {
	var id uint64
	if err := r.numbers(&id); err != nil {
		return err
	}
	if _, twice := r.templates[id]; twice {
		return r.corrupt("template %d comes twice", id)
	}
	names, err := r.plainNames()
	if err != nil {
		return err
	}
	if r.templates == nil {
		r.templates = map[uint64]fieldNames{}
	}
	r.templates[id] = names
	return nil
}

// plainNames reads a count, followed by that many names.
func (r *Reader) plainNames() (names fieldNames, err error) {
	err = r.repeat(func() error {
		name, _, err := r.scratch(&r.field)
		names = names.with(name)
		return err
	})
	return names, err
}

// ownNames reads the field names of a hash that does not refer to a template. A number comes first: 0 if the names are in a listpack, and 1
// if they are plain strings.
func (r *Reader) ownNames() (names fieldNames, err error) {
	var form uint64
	err = r.numbers(&form)
	switch {
	case err != nil:
		return nil, err
	case form == 1:
		return r.plainNames()
	case form != 0:
		return nil, r.corrupt("names of fields in form %d", form)
	}
	p, _, err := r.listpack()
	var digits [maxDigits]byte
	for err == nil && !p.end() {
		r.countElement()
		names = names.with(p.next().view(&digits))
	}
	return names, err
}

// namesOf returns the field names of a template that appeared earlier in the file.
func (r *Reader) namesOf(id uint64) (fieldNames, error) {
	names, ok := r.templates[id]
	if !ok {
		return nil, r.corrupt("a hash refers to template %d, which has not come before", id)
	}
	return names, nil
}

// templateFields implements Fields for the types with templates.
func (r *Reader) templateFields(t Type, visit FieldVisitor) (err error) {
	var names fieldNames
	switch t {
	case TypeHashTemplatePack, TypeHashTemplate:
		names, err = r.ownNames()
	case TypeHashTemplateRef:
		var id uint64
		err = r.numbers(&id)
		if err == nil {
			names, err = r.namesOf(id)
		}
	}
	if err == nil && (t == TypeHashTemplatePack || t == TypeHashTemplatePackRef) {
		return r.packedValues(t, names, visit)
	}
	for err == nil && len(names) > 0 {
		var name, value []byte
		name, names = names.cut()
		value, _, err = r.scratch(&r.value)
		if err == nil {
			err = r.visited(visit(name, value, 0))
		}
	}
	return err
}

// packedValues reads a listpack with the id of a template and a value for each name. For TypeHashTemplatePackRef the field names come from
// that template. For the other type the caller passes them, and the id has no meaning outside the server that wrote it.
func (r *Reader) packedValues(t Type, names fieldNames, visit FieldVisitor) error {
	p, _, err := r.listpack()
	if err != nil {
		return err
	}
	id := p.integer()
	if t == TypeHashTemplatePackRef && !p.bad {
		names, err = r.namesOf(uint64(id))
		if err != nil {
			return err
		}
	}
	var digits [maxDigits]byte
	for len(names) > 0 && !p.end() {
		var name []byte
		name, names = names.cut()
		r.countElement()
		if err := visit(name, p.next().view(&digits), 0); err != nil {
			return r.badValue(err)
		}
	}
	if p.bad || len(names) > 0 || !p.end() {
		return r.badValue(fmt.Errorf("%w: a hash whose values do not fit its template", ErrFormat))
	}
	return nil
}

// ExpiringHash describes a hash with field deadlines for Writer.ExpiringHash.
type ExpiringHash struct {
	Fields    int   // all fields
	Deadlines int   // those that have a deadline; at least 1
	Earliest  int64 // the earliest deadline, in ms since the epoch
}

// ExpiringHash writes the key and the beginning of a hash with field deadlines. The caller must then call ExpiringField for each field. If
// the RDB version cannot store field deadlines, ExpiringHash counts them as left out, writes nothing and returns false. The caller then
// writes the hash without them.
//
// Small hashes get the same type as large ones. TypeHashListpackEx would change the order of their fields: it is sorted by deadline.
func (w *Writer) ExpiringHash(key []byte, h ExpiringHash) bool {
	switch {
	case w.version < VersionFieldDeadlines:
		w.leftOut.FieldDeadlines += int64(h.Deadlines)
		return false
	case w.version >= VersionValkey:
		w.Key(TypeValkeyHash, key)
	default:
		w.Key(TypeHashMetadata, key)
		w.Time(h.Earliest)
	}
	w.Length(uint64(h.Fields))
	return true
}

// ExpiringField writes a field of the hash h. The deadline is in ms since the epoch, or 0 for none.
func (w *Writer) ExpiringField(h ExpiringHash, field, value []byte, deadline int64) {
	valkey := w.version >= VersionValkey
	switch {
	case valkey:
	case deadline == 0:
		w.Length(0)
	default:
		w.Length(uint64(deadline - h.Earliest + 1))
	}
	w.String(field)
	w.String(value)
	switch {
	case !valkey:
	case deadline == 0:
		w.Time(NoExpiry)
	default:
		w.Time(deadline)
	}
}
