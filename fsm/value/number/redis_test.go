package number

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestFloatsAgainstRedis compares ParseFloat and AppendFloat with ZADD INCR of redis-server.
func TestFloatsAgainstRedis(t *testing.T) {
	t.Parallel()
	server := redistest.Start(t)
	server.RequireVersion("7.0.")
	r := newRand(t)
	for range 4000 {
		s := redistest.RandomNumeral(r)
		server.Send("DEL", "z")
		server.Send("ZADD", "z", "INCR", s, "m")
		server.Receive()
		want := server.Receive()
		got := "-ERR value is not a valid float"
		if f, ok := ParseFloat([]byte(s)); ok {
			got = string(AppendFloat(nil, f))
		}
		if got != want {
			t.Fatalf("%q: Redis replies %q, got %q", s, want, got)
		}
	}
}

// TestLongDoublesAgainstRedis compares sums with INCRBYFLOAT of redis-server.
func TestLongDoublesAgainstRedis(t *testing.T) {
	t.Parallel()
	server := redistest.Start(t)
	server.RequireVersion("7.0.")
	r := newRand(t)
	for range 6000 {
		a, b := redistest.RandomNumeral(r), redistest.RandomNumeral(r)
		server.Send("SET", "k", a)
		server.Send("INCRBYFLOAT", "k", b)
		server.Receive()
		if got, want := incrByFloat(a, b), server.Receive(); got != want {
			t.Fatalf("%q + %q: Redis replies %q, got %q", a, b, want, got)
		}
	}
}

// incrByFloat returns the reply of INCRBYFLOAT for the value a and the increment b.
func incrByFloat(a, b string) string {
	x, ok := ParseLongDouble([]byte(a))
	y, ok2 := ParseLongDouble([]byte(b))
	if !ok || !ok2 {
		return "-ERR value is not a valid float"
	}
	sum, ok := x.Add(y)
	if !ok {
		return "-ERR increment would produce NaN or Infinity"
	}
	return string(sum.Append(nil))
}
