package call

// EventClass is a class of keyspace events. The letters are those of notify-keyspace-events.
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
	EventExpired EventClass = 'x' // a key has expired
	EventEvicted EventClass = 'e' // a key was evicted
	EventNew     EventClass = 'n' // a key was added
	EventMiss    EventClass = 'm' // a read did not find a key
)

// Event reports a keyspace event of the command's database to the observer. Handlers call it after Touched, once for each
// event that Redis publishes, in the same order.
func (ctx *Context) Event(class EventClass, event string, key []byte) {
	ctx.Host.Event(class, event, ctx.DBNumber, key)
}

// EventIn is Event for a key of any database.
func (ctx *Context) EventIn(number int, class EventClass, event string, key []byte) {
	ctx.Host.Event(class, event, number, key)
}

// Emptied publishes the event of a deleted key if its value has no elements left.
func (ctx *Context) Emptied(key []byte, length int) {
	if length == 0 {
		ctx.Event(EventGeneric, "del", key)
	}
}
