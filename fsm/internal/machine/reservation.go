package machine

// A Reservation is the part of this node's ReadMemory that one read holds. The zero value has no limit.
type Reservation struct {
	memory ReadMemory
	bytes  int64
}

// NewReservation returns an empty Reservation. The caller must release it.
func (m *Machine) NewReservation() Reservation { return Reservation{memory: m.reads.memory} }

// Raise raises the reservation to bytes, of which allocated are already in use. It reports whether that much memory was free.
func (r *Reservation) Raise(bytes, allocated int64) bool {
	if r.memory == nil || bytes <= r.bytes {
		return true
	}
	granted := r.memory.Reserve(bytes-r.bytes, allocated)
	if granted {
		r.bytes = bytes
	}
	return granted
}

// Release gives the memory back, and resets r to the zero value.
func (r *Reservation) Release() {
	if r.bytes > 0 {
		r.memory.Unreserve(r.bytes)
	}
	*r = Reservation{}
}
