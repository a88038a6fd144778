package lua

// rand48 is the random number generator of math.random: the 48-bit linear congruential generator of drand48, as in
// Redis.
type rand48 uint64

// begin sets the state of the generator.
func (r *rand48) begin(state uint64) { *r = rand48(state & (1<<48 - 1)) }

// seed derives the state from the seed n, like srand48.
func (r *rand48) seed(n int32) { *r = rand48(uint64(uint32(n))<<16 | 0x330e) }

// next returns the next number, which has 31 bits.
func (r *rand48) next() int32 {
	*r = (*r*0x5deece66d + 0xb) & (1<<48 - 1)
	return int32(*r >> 17)
}
