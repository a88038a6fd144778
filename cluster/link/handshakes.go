package link

import (
	"container/heap"
	"container/list"
	"net"
	"net/netip"
	"sync"
	"syscall"
)

// handshakes limits the number of incoming connections whose peers have not authenticated yet. Anyone can open such connections,
// and each takes memory and an open file. When the limit is exceeded, it closes the oldest connection from the source address that has the
// most connections.
//
// A peer needs one round trip to authenticate, two with TLS, and longer if a packet is lost. An attacker can get the peer's connection
// closed before then only if both of these are true:
//
//   - No source address has more unauthenticated connections than the peer's address. So the attacker shares this address, or has
//     thousands of addresses.
//   - The attacker opens limit connections in that time.
//
// Even thousands of addresses do not help the attacker if a peer has authenticated from the same address before: the first knownAllowance
// connections from such an address are not counted against it.
type handshakes struct {
	limit int

	mu      sync.Mutex
	open    int                     // number of connections
	total   uint64                  // number of connections that were ever added
	known   map[netip.Addr]struct{} // source addresses from which a peer has authenticated
	sources map[netip.Addr]*source  // source addresses of the open connections
	bySize  sourceHeap              // the same sources; the first one is the next to lose a connection
}

// knownAllowance is how many connections from a known address are not counted against it. It exceeds the number of connections that one
// node opens to another at the same time.
const knownAllowance = 16

// handshake is an incoming connection whose peer has not authenticated yet.
type handshake struct {
	conn    net.Conn
	number  uint64 // in order of arrival
	source  *source
	element *list.Element // in source.handshakes; nil once removed
}

// source is a source address with open handshakes. For IPv6 it is a whole /64 network.
type source struct {
	addr       netip.Addr
	handshakes list.List // of *handshake, in order of arrival; never empty
	allowance  int       // number of handshakes that are not counted
	index      int       // in handshakes.bySize
}

// MaxHandshakes returns the limit on incoming connections whose peers have not authenticated yet. It is 2048, or an eighth of the
// files that this process may open if that is less, but at least 16. Each connection takes up to 50 KB of memory.
func MaxHandshakes() int {
	const maxLimit, minLimit = 2048, 16
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		return minLimit
	}
	return int(max(minLimit, min(files.Cur/8, maxLimit)))
}

func newHandshakes(limit int) *handshakes {
	return &handshakes{limit: limit, known: map[netip.Addr]struct{}{}, sources: map[netip.Addr]*source{}}
}

// add adds a new connection, and closes one if there are too many. The caller must call finish when the peer has authenticated
// or failed to.
func (hs *handshakes) add(conn net.Conn) *handshake {
	addr := sourceAddr(conn.RemoteAddr())
	hs.mu.Lock()
	defer hs.mu.Unlock()
	hs.open++
	hs.total++
	h := &handshake{conn: conn, number: hs.total, source: hs.sources[addr]}
	if h.source == nil {
		h.source = &source{addr: addr}
		if _, known := hs.known[addr]; known {
			h.source.allowance = knownAllowance
		}
		h.element = h.source.handshakes.PushBack(h)
		hs.sources[addr] = h.source
		heap.Push(&hs.bySize, h.source)
	} else {
		h.element = h.source.handshakes.PushBack(h)
		heap.Fix(&hs.bySize, h.source.index)
	}
	if hs.open > hs.limit {
		oldest := hs.bySize[0].oldest()
		_ = oldest.conn.Close()
		hs.remove(oldest)
	}
	return h
}

// finish removes a connection. It returns false if add has closed the connection in the meantime.
func (hs *handshakes) finish(h *handshake, authenticated bool) bool {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	if h.element == nil {
		return false
	}
	if authenticated {
		hs.known[h.source.addr] = struct{}{}
		h.source.allowance = knownAllowance
	}
	hs.remove(h)
	return true
}

// remove removes h, which must not have been removed before. The caller holds mu.
func (hs *handshakes) remove(h *handshake) {
	hs.open--
	h.source.handshakes.Remove(h.element)
	h.element = nil
	if h.source.handshakes.Len() > 0 {
		heap.Fix(&hs.bySize, h.source.index)
		return
	}
	heap.Remove(&hs.bySize, h.source.index) // does not compare the removed source, which has no oldest connection any more
	delete(hs.sources, h.source.addr)
}

// count returns the number of connections.
func (hs *handshakes) count() int {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	return hs.open
}

func (s *source) oldest() *handshake { return s.handshakes.Front().Value.(*handshake) }

// sourceHeap implements heap.Interface. The source with the most connections beyond its allowance comes first, and ties go to the source
// with the oldest connection.
type sourceHeap []*source

func (h sourceHeap) Len() int { return len(h) }

func (h sourceHeap) Less(i, j int) bool {
	x := h[i].handshakes.Len() - h[i].allowance
	y := h[j].handshakes.Len() - h[j].allowance
	if x != y {
		return x > y
	}
	return h[i].oldest().number < h[j].oldest().number
}

func (h sourceHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *sourceHeap) Push(x any) {
	s := x.(*source)
	s.index = len(*h)
	*h = append(*h, s)
}

func (h *sourceHeap) Pop() any {
	last := len(*h) - 1
	s := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return s
}

// sourceAddr returns the address by which connections are counted: an IPv4 address, or the first 64 bits of an IPv6 address,
// since anyone who has one address of such a network usually has all of them.
func sourceAddr(addr net.Addr) netip.Addr {
	tcp, ok := addr.(*net.TCPAddr)
	if !ok {
		return netip.Addr{}
	}
	ip := tcp.AddrPort().Addr().Unmap().WithZone("")
	if ip.Is6() {
		network, _ := ip.Prefix(64) // fails only for addresses with fewer bits
		return network.Addr()
	}
	return ip
}
