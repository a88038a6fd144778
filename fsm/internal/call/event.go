package call

import "github.com/redraftdb/redraft/fsm/keyspace"

// EventClass is a class of keyspace events. Its value is the class's letter in notify-keyspace-events.
type EventClass byte

// The classes of events.
const (
	EventGeneric EventClass = 'g' // of any type: del, expire, rename_from, …
	EventString  EventClass = '$'
	EventList    EventClass = 'l'
	EventSet     EventClass = 's'
	EventHash    EventClass = 'h'
	EventZSet    EventClass = 'z'
	EventStream  EventClass = 't'
	EventModule  EventClass = 'd' // of the types that Redis has as modules; see package datatype
	EventExpired EventClass = 'x' // a key has expired
	EventEvicted EventClass = 'e' // a key was evicted
	EventNew     EventClass = 'n' // a key was added
	EventMiss    EventClass = 'm' // a read did not find a key

	EventOverwritten EventClass = 'o' // the whole value of a key was replaced
	EventTypeChanged EventClass = 'c' // the value of a key was replaced by a value of another type
)

// Event reports a keyspace event of the command's database to the observer. Handlers call it after Touched, once for each
// event that Redis publishes, in the same order.
func (ctx *Context) Event(class EventClass, event string, key []byte) {
	ctx.Host.Event(class, event, ctx.DBNumber, key)
}

// EventIn is like Event, but for a key of any database.
func (ctx *Context) EventIn(number int, class EventClass, event string, key []byte) {
	ctx.Host.Event(class, event, number, key)
}

// NotifyIfEmpty publishes the event "del" for key if length, the number of elements left in its value, is 0.
func (ctx *Context) NotifyIfEmpty(key []byte, length int) {
	if length == 0 {
		ctx.Event(EventGeneric, "del", key)
	}
}

// An OldValue describes a value that a command is about to replace, for Overwritten. It is zero if the key does not exist, or if nobody
// observes events. So it differs between nodes, and nothing but events may depend on it.
type OldValue struct {
	exists bool
	typ    string
}

// OldValueAt describes the value at ref, which is the result of a lookup. A handler calls it before it replaces the value.
func (ctx *Context) OldValueAt(db *keyspace.Database, ref keyspace.Ref) OldValue {
	if !ctx.State.Observed || !ref.Found() || ctx.HasExpired(ref) {
		return OldValue{}
	}
	return OldValue{true, db.TypeName(ref)}
}

// OldValueOf is like OldValueAt, but for a key that the handler does not look up.
func (ctx *Context) OldValueOf(key []byte) OldValue {
	if !ctx.State.Observed {
		return OldValue{}
	}
	ref, _ := ctx.DB.Find(key)
	return ctx.OldValueAt(ctx.DB, ref)
}

// Overwritten publishes the events of a key whose old value the command has replaced as a whole. The key must exist.
func (ctx *Context) Overwritten(key []byte, old OldValue) {
	if old.exists {
		ctx.OverwrittenIn(ctx.DBNumber, key, old)
	}
}

// OverwrittenIn is like Overwritten, but for a key of any database.
func (ctx *Context) OverwrittenIn(number int, key []byte, old OldValue) {
	if !old.exists {
		return
	}
	ctx.EventIn(number, EventOverwritten, "overwritten", key)
	db := ctx.State.Databases[number]
	if ref, _ := db.Find(key); db.TypeName(ref) != old.typ {
		ctx.EventIn(number, EventTypeChanged, "type_changed", key)
	}
}
