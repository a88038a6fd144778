package server

import (
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/server/internal/errs"
)

// TestSubscribeNeedsMemory: with redis-version 8.6, the subscriptions of all clients together must fit into maxmemory.
func TestSubscribeNeedsMemory(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		admin, first, second := n.dial(), n.dial(), n.dial()
		_, figures, _ := strings.Cut(admin.do("info memory"), "used_memory_startup:")
		startup, err := strconv.ParseInt(figures[:strings.IndexFunc(figures, func(r rune) bool { return r < '0' || r > '9' })], 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		admin.expect("config set redis-version 8.6 maxmemory "+strconv.FormatInt(startup+n.cluster.m.Used()+60_000, 10), "+OK")
		name := strings.Repeat("c", 40_000)
		first.expect("subscribe "+name, "[subscribe "+name+" :1]")
		second.expect("psubscribe "+name, "-"+errs.OOM)
		first.do("unsubscribe")
		second.expect("psubscribe "+name, "[psubscribe "+name+" :1]")
		admin.expect("config set redis-version 7.0", "+OK")
		first.expect("subscribe "+name, "[subscribe "+name+" :1]")
	})
}
