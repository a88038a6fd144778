package fsm_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// zrangeLine completes a random command whose range is by score or by member. Ranges by member are defined only if
// all scores are equal. So these commands use keys of their own, to which zrangeLine adds only members with the
// score 0.
func zrangeLine(rnd *rand.Rand, words []string) []string {
	lex := func() string { return fmt.Sprintf("lex:%d", rnd.IntN(3)) }
	if rnd.IntN(60) == 0 {
		words = []string{"zadd", lex()}
		for range 1 + rnd.IntN(20) {
			words = append(words, "0", string(machinetest.RandomMember(rnd)))
		}
		return words
	}
	bounds := 2 // the index of the first bound
	switch words[0] {
	case "geosearchstore", "georadius", "georadiusbymember":
		// The last of the 17 digits of a distance may differ; see TestStoredDistances.
		return slices.DeleteFunc(words, func(w string) bool { return strings.EqualFold(w, "STOREDIST") })
	case "zrangebylex", "zrevrangebylex", "zlexcount", "zremrangebylex":
		words[1] = lex()
		return words
	case "zrangestore":
		bounds = 3
	case "zrange":
	default:
		return words
	}
	by := func(word string) bool {
		return slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, word) })
	}
	for i := range words[bounds : bounds+2] {
		switch {
		case by("BYLEX"):
			words[bounds+i], words[bounds-1] = string(machinetest.RandomLexBound(rnd)), lex()
		case by("BYSCORE"):
			words[bounds+i] = string(machinetest.RandomScoreBound(rnd))
		}
	}
	return words
}
