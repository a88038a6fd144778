package resp

import (
	"net"
	"sync/atomic"
	"testing"
)

// flood is the connection of a client that sends faster than the server reads.
type flood struct{ net.Conn }

func (flood) Read(p []byte) (int, error) { return len(p), nil }

// TestReadPipelineTakesSteps: the caller gets to notice that the client reads again, long before the query buffer is full.
func TestReadPipelineTakesSteps(t *testing.T) {
	t.Parallel()
	var limits atomic.Pointer[Limits]
	limits.Store(&Limits{MaxQuery: maxReadAhead + 2*maxRead})
	c := NewConn(flood{}, &Options{Limits: &limits})
	c.SetAuthenticated(true)
	if first, second := c.ReadPipeline(), c.ReadPipeline(); first || !second {
		t.Errorf("the buffer is full after one call: %t; after two: %t", first, second)
	}
}
