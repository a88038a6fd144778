// Package geo implements the geographic functions of Redis: points as 52-bit numbers, the ranges of such numbers that cover a
// circle, a box or a polygon, and distances.
//
//	bits := geo.Encode(geo.Point{Longitude: 13.361389, Latitude: 38.115556}) // the score in the sorted set
//	ranges := shape.Ranges()                                                 // scores to search
//	distance, ok := shape.Contains(geo.Decode(bits))
//
// Such a number interleaves the bits of longitude and latitude, so points with nearby numbers are near each other, and a cell of
// a grid is a range of numbers.
//
// Results become scores of sorted sets, which must be the same on all nodes, whatever their CPUs. So sines come from package
// elementary, and a product is converted to float64 before it is added to something, which prevents the compiler from fusing
// the two operations.
package geo

// The limits of coordinates, in degrees. With this latitude limit, a Mercator map is a square.
const (
	MaxLongitude = 180.0
	MaxLatitude  = 85.05112878
)

// maxStep is the step of the finest grid, which is the number of bits in each coordinate.
const maxStep = 26

// Point is a point on the earth, in degrees.
type Point struct{ Longitude, Latitude float64 }

// Valid reports whether the point is within the limits.
func (p Point) Valid() bool {
	return p.Longitude >= -MaxLongitude && p.Longitude <= MaxLongitude && p.Latitude >= -MaxLatitude && p.Latitude <= MaxLatitude
}

// Encode returns the 52-bit number that represents a point. The point must be valid.
func Encode(p Point) uint64 { return cellAt(p, MaxLatitude, maxStep).bits }

// Decode returns the center of the cell that a number stands for. Any number is valid.
func Decode(bits uint64) Point {
	a := cell{bits, maxStep}.area()
	return Point{
		Longitude: clamp((a.west+a.east)/2, MaxLongitude),
		Latitude:  clamp((a.south+a.north)/2, MaxLatitude),
	}
}

func clamp(x, limit float64) float64 { return max(-limit, min(limit, x)) }

// BitsOfScore returns the number that a score stands for. For scores that are not 52-bit integers, the result matches
// Redis on x86-64.
func BitsOfScore(score float64) uint64 {
	const half, whole = 1 << 63, 1 << 64
	switch {
	case score >= whole:
		return 0
	case score >= half:
		return uint64(int64(score-half)) ^ half
	case score < -half:
		return half
	}
	return uint64(int64(score))
}

// Hash returns the standard geohash of a point, with eleven letters. It uses latitudes from -90 to 90. The last
// letter is always "0", since 52 bits are not enough for it.
func Hash(p Point) string {
	const alphabet, letters = "0123456789bcdefghjkmnpqrstuvwxyz", 11
	bits := cellAt(p, 90, maxStep).bits
	var hash [letters]byte
	for i := range letters - 1 {
		shift := 2*maxStep - 5*(i+1) // each letter encodes five bits, starting with the highest
		hash[i] = alphabet[(bits>>shift)&31]
	}
	hash[letters-1] = alphabet[0]
	return string(hash[:])
}

// cell is a cell of a grid with 2^step by 2^step cells on the earth.
type cell struct {
	bits uint64
	step int
}

// area is a rectangle of longitudes and latitudes, in degrees.
type area struct{ west, east, south, north float64 }

// cellAt returns the cell that contains a point, in a grid of latitudes from -maxLatitude to maxLatitude.
func cellAt(p Point, maxLatitude float64, step int) cell {
	coordinate := func(x, limit float64) uint64 {
		return uint64(uint32((x + limit) / (2 * limit) * float64(uint64(1)<<step)))
	}
	return cell{interleave(coordinate(p.Latitude, maxLatitude)) | interleave(coordinate(p.Longitude, MaxLongitude))<<1, step}
}

func (c cell) area() (a area) {
	edges := func(n uint64, limit float64) (low, high float64) {
		divisions := float64(uint64(1) << c.step)
		return -limit + float64(float64(n)/divisions*(2*limit)), -limit + float64(float64(n+1)/divisions*(2*limit))
	}
	a.south, a.north = edges(deinterleave(c.bits), MaxLatitude)
	a.west, a.east = edges(deinterleave(c.bits>>1), MaxLongitude)
	return a
}

// neighbour returns the cell that is the given number of cells to the east and to the north, wrapping around the earth. A point
// exactly at an upper limit lies one cell past the grid; such a coordinate is not wrapped if its offset is 0.
func (c cell) neighbour(east, north int) cell {
	mask := uint64(1)<<c.step - 1
	latitude := deinterleave(c.bits)
	longitude := deinterleave(c.bits >> 1)
	if north != 0 {
		latitude = (latitude + uint64(int64(north))) & mask
	}
	if east != 0 {
		longitude = (longitude + uint64(int64(east))) & mask
	}
	return cell{interleave(latitude) | interleave(longitude)<<1, c.step}
}

// scores returns the scores of the points in the cell: from low up to, but not including, high.
func (c cell) scores() (low, high uint64) {
	shift := 2 * (maxStep - c.step)
	return c.bits << shift, (c.bits + 1) << shift
}

// interleave moves the low 32 bits of n to the even bits of the result.
func interleave(n uint64) uint64 {
	n &= 0xFFFFFFFF
	n = (n | n<<16) & 0x0000FFFF0000FFFF
	n = (n | n<<8) & 0x00FF00FF00FF00FF
	n = (n | n<<4) & 0x0F0F0F0F0F0F0F0F
	n = (n | n<<2) & 0x3333333333333333
	return (n | n<<1) & 0x5555555555555555
}

// deinterleave reverses interleave.
func deinterleave(n uint64) uint64 {
	n &= 0x5555555555555555
	n = (n | n>>1) & 0x3333333333333333
	n = (n | n>>2) & 0x0F0F0F0F0F0F0F0F
	n = (n | n>>4) & 0x00FF00FF00FF00FF
	n = (n | n>>8) & 0x0000FFFF0000FFFF
	return (n | n>>16) & 0xFFFFFFFF
}
