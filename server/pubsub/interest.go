package pubsub

// The limits on the names of each kind in an Interest.
const (
	maxInterestNames = 64
	maxInterestBytes = 8 << 10
)

// An Interest is a short description of the subscriptions of a node.
type Interest struct {
	Names [Kinds][]string
	All   [Kinds]bool // there are too many names of the kind to list, so all its messages are wanted
}

// Interest describes the current subscriptions. grown is closed before a subscription that the description does not cover is confirmed.
func (h *Hub) Interest() (in Interest, grown <-chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for kind, topics := range h.topics {
		size := 0
		for name := range topics {
			size += len(name)
			in.Names[kind] = append(in.Names[kind], name)
			if len(topics) > maxInterestNames || size > maxInterestBytes {
				in.Names[kind] = nil
				in.All[kind] = true
				break
			}
		}
		h.listed[kind] = h.listed[kind] || !in.All[kind]
	}
	if h.grown == nil {
		h.grown = make(chan struct{})
	}
	return in, h.grown
}

// topicAdded closes the channel that Interest has returned, unless all descriptions cover the new topic. The caller holds the Hub's lock.
func (h *Hub) topicAdded(kind Kind) {
	if h.listed[kind] {
		close(h.grown)
		h.grown = nil
		h.listed = [Kinds]bool{}
	}
}
