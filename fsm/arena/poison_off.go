//go:build !poison

package arena

const poisoned = false

// poisonState is what a slab records to detect misuse of its cells. It is empty without the build tag poison.
type poisonState struct{}

func (s *slab) markAllocated(uint16, bool) {}
func (s *slab) markFreed(uint16)           {}
func (s *slab) checkLive(uint16)           {}
