package output

// A forecast estimates the size of a long aggregate (an array, map or set reply) from its first elements. Without the estimate, the buffer
// would double again and again, and the reply would take twice as many new pages, perhaps under the machine's lock. A wrong estimate costs
// only address space, or a further copy.
type forecast struct {
	elements int // number of elements announced
	written  int // approximate number of elements written
	start    int // offset of the first element
}

const (
	minForecastElements = 1 << 10 // elements
	forecastFactor      = 32      // limits the estimate to this many times the bytes that it is based on
	maxForecast         = 1 << 30 // bytes
)

// begin starts the forecast for an aggregate whose header ends at offset. It ignores short aggregates.
func (f *forecast) begin(elements, offset int) {
	if elements >= minForecastElements {
		*f = forecast{elements: elements, start: offset}
	}
}

// rest returns how many bytes are expected after offset, plus a margin of one eighth.
func (f *forecast) rest(offset int) int {
	if f.written == 0 || f.written >= f.elements || offset < f.start {
		return 0
	}
	factor := min(1.125*float64(f.elements-f.written)/float64(f.written), forecastFactor)
	return int(min(factor*float64(offset-f.start), maxForecast))
}
