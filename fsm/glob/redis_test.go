package glob

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// startRedis starts a redis-server for the test. Without an installed redis-server, the test is skipped.
func startRedis(t *testing.T) *redis.Client {
	t.Helper()
	server := redistest.Start(t)
	client := redis.NewClient(&redis.Options{Network: "unix", Addr: server.Socket, Protocol: 2, DisableIdentity: true})
	t.Cleanup(func() { _ = client.Close() })
	return client
}

// randomString returns a string of up to most characters of an alphabet.
func randomString(r *rand.Rand, alphabet string, most int) []byte {
	s := make([]byte, r.IntN(most+1))
	for i := range s {
		s[i] = alphabet[r.IntN(len(alphabet))]
	}
	return s
}

func newRand(t *testing.T) *rand.Rand {
	t.Helper()
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

// matching returns, in order, those of the strings s that match a pattern.
func matching(s []string, match func(pattern, s []byte) bool, pattern []byte) []string {
	var found []string
	for _, s := range s {
		if match(pattern, []byte(s)) {
			found = append(found, s)
		}
	}
	slices.Sort(found)
	return found
}

// TestAgainstKeys compares Match with KEYS of redis-server, for random keys and patterns.
func TestAgainstKeys(t *testing.T) {
	t.Parallel()
	client := startRedis(t)
	r := newRand(t)
	const letters = "abcd-^]\\*?[\x00\x01\x7f\x80\xff"
	names := map[string]bool{"": true}
	for len(names) < 400 {
		names[string(randomString(r, letters, 6))] = true
	}
	var keys []string
	var sets []any
	for name := range names {
		keys = append(keys, name)
		sets = append(sets, name, "")
	}
	slices.Sort(keys)
	if err := client.MSet(t.Context(), sets...).Err(); err != nil {
		t.Fatal(err)
	}
	for range 40 {
		patterns, replies := randomKeys(t, client, r)
		for i, pattern := range patterns {
			theirs := replies[i].Val()
			slices.Sort(theirs)
			if ours := matching(keys, Match, pattern); !slices.Equal(ours, theirs) {
				t.Fatalf("KEYS %q\ngot   %q\nRedis %q", pattern, ours, theirs)
			}
		}
	}
}

// randomKeys runs KEYS with many random patterns, and returns the patterns and the replies. The patterns consist
// mostly of special characters.
func randomKeys(t *testing.T, client *redis.Client, r *rand.Rand) ([][]byte, []*redis.StringSliceCmd) {
	t.Helper()
	patterns := make([][]byte, 250)
	replies := make([]*redis.StringSliceCmd, len(patterns))
	_, err := client.Pipelined(t.Context(), func(p redis.Pipeliner) error {
		for i := range patterns {
			patterns[i] = randomString(r, "abcd--^^]]\\\\****??[[[[\x00\x01\x7f\x80\xff", 1+r.IntN(12))
			replies[i] = p.Keys(context.Background(), string(patterns[i]))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return patterns, replies
}

// TestFoldAgainstCommandList compares MatchFold with COMMAND LIST of redis-server, which ignores case. The strings
// are the names of Redis' commands.
func TestFoldAgainstCommandList(t *testing.T) {
	t.Parallel()
	client := startRedis(t)
	r := newRand(t)
	names, err := client.Do(t.Context(), "command", "list").StringSlice()
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(names)
	hits := 0
	for range 2000 {
		// The pattern is a name in which some characters are replaced, because completely random patterns rarely
		// match.
		pattern := []byte(names[r.IntN(len(names))])
		for range 1 + r.IntN(4) {
			at := r.IntN(len(pattern))
			pattern = slices.Replace(pattern, at, min(len(pattern), at+r.IntN(3)), randomString(r, "SETGadehz-^]\\***?[[", 5)...)
			if len(pattern) == 0 {
				pattern = []byte("*")
			}
		}
		theirs, err := client.Do(t.Context(), "command", "list", "filterby", "pattern", pattern).StringSlice()
		if err != nil {
			t.Fatal(err)
		}
		slices.Sort(theirs)
		ours := matching(names, MatchFold, pattern)
		if !slices.Equal(ours, theirs) {
			t.Fatalf("COMMAND LIST FILTERBY PATTERN %q\ngot   %q\nRedis %q", pattern, ours, theirs)
		}
		hits += len(ours)
	}
	t.Logf("%d hits", hits)
}
