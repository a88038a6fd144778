package rdbkeys

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/snapshot"
)

// HasModuleType reports whether a reply to TYPE names a module type that redraft supports.
func HasModuleType(name string) bool {
	return fsm.ModuleCodecs(fsm.NewestLevel).Accepts(snapshot.ModuleID{Name: name})
}

// HasModule reports whether redraft has the commands of a module. name is as in MODULE LIST.
func HasModule(name string) bool {
	return slices.ContainsFunc(fsm.Commands(), func(s *command.Spec) bool { return s.InModule() && s.Module == name })
}

// PayloadPrefix returns the bytes with which the DUMP payloads of a module type begin, in all of its versions.
func PayloadPrefix(moduleType string) string {
	const length = 8 // the RDB type, and the module's ID up to the bytes that have its version
	empty := snapshot.AppendPayload(nil, snapshot.Version, func(w *snapshot.Writer) {
		w.ModuleKey(nil, snapshot.ModuleID{Name: moduleType}, func(*snapshot.ModuleWriter) {})
	})
	return string(empty[:length])
}

// Canonical converts the DUMP payload of a module's value to a form in which equal values have equal bytes. A payload that it cannot read
// is returned unchanged.
func Canonical(payload []byte) []byte {
	in, typ, ok := snapshot.OpenPayloadOptionalSum(payload)
	if !ok || typ != snapshot.TypeModule2 {
		return payload
	}
	codecs := fsm.ModuleCodecs(fsm.NewestLevel)
	in.AcceptModules(codecs.Accepts)
	in.AllowStrings(uint64(len(payload)))
	if in.CheckType(typ, nil) != nil {
		return payload
	}
	var canonical []byte
	err := in.ReadModule(func(r *snapshot.ModuleReader) error {
		codec, _ := codecs.Find(r.ID())
		v, err := codec.Load(r, keyspace.New(0).Memory())
		if err == nil && r.Err() == nil {
			canonical = snapshot.AppendPayload(nil, snapshot.Version, func(w *snapshot.Writer) { w.ModuleKey(nil, codec.ID(), v.Save) })
		}
		return err
	})
	if err != nil {
		return payload
	}
	return withSortedMembers(canonical)
}

// withSortedMembers returns the JSON text of a payload that holds a JSON document, with each object's members sorted. Any other payload is
// returned unchanged. Sorting is needed because Redis reorders an object when it deletes a member, and redraft does not.
func withSortedMembers(payload []byte) []byte {
	in, typ, _ := snapshot.OpenPayload(payload)
	in.AcceptModules(func(id snapshot.ModuleID) bool { return id.Name == "ReJSON-RL" })
	var document any
	decode := func(r *snapshot.ModuleReader) error {
		d := json.NewDecoder(bytes.NewReader(r.String()))
		d.UseNumber()
		return d.Decode(&document)
	}
	if in.CheckType(typ, nil) != nil || in.ReadModule(decode) != nil {
		return payload
	}
	text, _ := json.Marshal(document) // cannot fail: document was decoded from JSON
	return text
}
