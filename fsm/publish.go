package fsm

// Publication is a message of PUBLISH or SPUBLISH. Its bytes are valid during the call that passes it.
type Publication struct {
	Channel, Message []byte
	Shard            bool // of SPUBLISH, whose channels have their own subscribers and no patterns
	Event            bool // a keyspace event
	// From and Index name the data group and the entry in which the message was published, if group 0 only passes it on. Otherwise
	// they are 0.
	From    int
	Index   uint64
	Counted bool // the number of receivers is needed, for a reply
}

// Deliver sets the function that passes publications to this node's subscribers; nil for none. It is called under the machine's
// lock and in the order of the log. If the publication is Counted, it returns how many clients at all nodes receive it.
func (m *Machine) Deliver(deliver func(p Publication) (receivers int)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.deliver = deliver
}

// TellAfter suppresses the publications and keyspace events of the entries up to an index. These were in the log when the node
// started, before anybody could subscribe.
func (m *Machine) TellAfter(index uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.publishAfter = index
}

// Restored sets the function that is called, under the machine's lock, when a snapshot has replaced the state. This node has then
// missed the publications and changes between the two states.
func (m *Machine) Restored(tell func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.replaced = tell
}

// told reports whether subscribers receive the messages of the present entry; see TellAfter.
func (m *Machine) told() bool { return m.state.index > m.publishAfter }

// announce passes a publication to this node's subscribers, and returns the result of the function set by Deliver.
func (m *Machine) announce(p Publication) int {
	if m.deliver == nil || !m.told() {
		return 0
	}
	return m.deliver(p)
}
