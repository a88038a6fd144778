package main

import "math/rand/v2"

// dice make all random choices of an episode.
type dice struct{ *rand.Rand }

func newDice(seed, episode uint64) dice { return dice{rand.New(rand.NewPCG(seed, episode))} }

// oneIn returns true once in n calls, on average.
func (d dice) oneIn(n int) bool { return d.IntN(n) == 0 }

// oneOf returns one of words at random.
func (d dice) oneOf(words ...string) string { return pick(d, words) }

// pick returns a random element of a list, which must not be empty.
func pick[T any](d dice, list []T) T { return list[d.IntN(len(list))] }

// An activity is something that can happen in an episode. Its chance is proportional to its weight.
type activity struct {
	weight int
	do     func()
}

// doOneOf runs a random activity.
func (d dice) doOneOf(activities []activity) {
	total := 0
	for _, a := range activities {
		total += a.weight
	}
	roll := d.IntN(total)
	for _, a := range activities {
		if roll < a.weight {
			a.do()
			return
		}
		roll -= a.weight
	}
}
