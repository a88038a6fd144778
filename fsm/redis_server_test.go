package fsm_test

import (
	"strconv"

	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// askAll sends requests in one pipeline, and returns their replies as text.
func askAll(r *machinetest.RedisClient, requests [][]string) []string {
	r.T.Helper()
	for _, words := range requests {
		r.Queue(words...)
	}
	r.Send()
	texts := make([]string, len(requests))
	for i := range texts {
		var out reply.Recorder
		r.Receive(&out)
		texts[i] = out.String()
	}
	return texts
}

// selectDB selects the database of the next requests.
func selectDB(r *machinetest.RedisClient, n int) {
	r.T.Helper()
	if n == r.Db {
		return
	}
	if got := r.Ask("SELECT", strconv.Itoa(n)); got != "+OK\n" {
		r.T.Fatalf("SELECT %d: Redis replies %s", n, got)
	}
	r.Db = n
}

// resp3 records a reply as it is in RESP3, which has only one kind of null.
type resp3 struct{ reply.Recorder }

func (r *resp3) NullArray() { r.Null() }

// resp2 records a reply as it is in RESP2, which has fewer types.
type resp2 struct{ reply.Recorder }

func (r *resp2) Map(n int) { r.Array(2 * n) }

func (r *resp2) Set(n int) { r.Array(n) }

func (r *resp2) Push(n int) { r.Array(n) }

func (r *resp2) Double(f float64) { r.Bulk(number.AppendFloat(nil, f)) }

func (r *resp2) Decimal(digits []byte) { r.Bulk(digits) }

func (r *resp2) BigNumber(digits string) { r.Text(digits) }

func (r *resp2) Verbatim(_, text string) { r.Text(text) }

func (r *resp2) Bool(b bool) {
	if b {
		r.Int(1)
	} else {
		r.Int(0)
	}
}
