package workload

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

// A request is a piece of a pipeline that takes effect at one instant: a command, a transaction or a script.
type request struct {
	wrapper  string     // MULTI, EVAL or EVAL_RO; empty for a single command
	commands [][]string // their keys have the same hash tag, or none
}

// eachCommand is a script that runs each argument as a command, and returns all replies.
const eachCommand = `local replies = {}
for i, line in ipairs(ARGV) do
	local words = {}
	for word in string.gmatch(line, '%S+') do words[#words+1] = word end
	replies[i] = redis.pcall(unpack(words))
end
return replies`

// drawRequest returns a random request for a connection with a consistency level. Most requests use the growing values of a slot and the
// next one, so that the requests of a connection interact. Few use the keys that Porcupine checks, because a broken connection leaves many
// outcomes unknown, and each can double the search.
func (c *worker) drawRequest(slot int, level string) request {
	c.seq++
	first := c.grow((slot + c.rnd.IntN(2)) % 4)
	if c.rnd.IntN(10) == 0 {
		first = c.textOrHash(c.rnd.IntN(4))
	}
	r := request{wrapper: []string{"", "", "", "", "", "MULTI", "EVAL"}[c.rnd.IntN(7)], commands: [][]string{first}}
	for size := 1 + c.rnd.IntN(3); r.wrapper != "" && len(r.commands) < size; {
		c.seq++
		if next := c.grow(c.rnd.IntN(4)); tagOf(next[1]) == tagOf(first[1]) {
			r.commands = append(r.commands, next)
		}
	}
	// EVAL reads at the leader. A later read at a weak level may see less.
	writes := func(words []string) bool {
		return !slices.Contains([]string{"GET", "HGET", "HGETALL", "HLEN", "LRANGE", "PTTL"}, words[0])
	}
	if r.wrapper == "EVAL" && !strings.HasPrefix(level, "linearizable") && !slices.ContainsFunc(r.commands, writes) {
		r.wrapper = "EVAL_RO"
	}
	return r
}

// tagOf returns the hash tag with which a key ends, or an empty string.
func tagOf(key string) string {
	_, tag, _ := strings.Cut(key, "{")
	return strings.TrimSuffix(tag, "}")
}

// wire returns the commands to send.
func (r request) wire() [][]string {
	switch r.wrapper {
	case "":
		return r.commands
	case "MULTI":
		return slices.Concat([][]string{{"MULTI"}}, r.commands, [][]string{{"EXEC"}})
	}
	var keys, lines []string
	for _, words := range r.commands {
		keys, lines = append(keys, words[1]), append(lines, strings.Join(words, " "))
	}
	return [][]string{slices.Concat([]string{r.wrapper, eachCommand, strconv.Itoa(len(keys))}, keys, lines)}
}

// receive reads the replies to the request with next. It returns an answer for each of its commands, or an error for them all.
func (r request) receive(next func() (any, error)) ([]any, error) {
	answer, err := next()
	if r.wrapper == "" {
		return []any{answer}, err
	}
	if r.wrapper == "MULTI" {
		refused := err // if MULTI is refused, no command may be applied
		for left := len(r.commands) + 1; left > 0 && !breaks(err); left-- {
			answer, err = next()
		}
		if !breaks(err) {
			err = cmp.Or(refused, err)
		}
	}
	list, _ := answer.([]any)
	if err == nil && len(list) != len(r.commands) {
		err = node.ErrorReply(fmt.Sprintf("%d commands got the reply %v", len(r.commands), answer)) // no check accepts this answer
	}
	return list, err
}
