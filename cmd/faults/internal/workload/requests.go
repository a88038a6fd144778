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
	commands [][]string // either all keys have the same hash tag, or no key has one
	strict   bool       // the script fails with the first error of a command, instead of returning it among the replies
}

// eachCommand is a script that runs each argument as a command, and returns all replies.
const eachCommand = `local replies = {}
for i, line in ipairs(ARGV) do
	local words = {}
	for word in string.gmatch(line, '%S+') do words[#words+1] = word end
	replies[i] = redis.pcall(unpack(words))
end
return replies`

// drawRequest returns a random request for a connection with the given consistency level. Most requests use the grow-only values (logs,
// lists, counters) of the given lane or the next lane (see worker.key), so that a connection's requests interact. Only a few use the keys
// that Porcupine checks: a broken connection leaves many outcomes unknown, and each unknown outcome can double Porcupine's search space.
func (c *worker) drawRequest(lane int, level string) request {
	c.seq++
	first := c.grow((lane + c.rnd.IntN(2)) % 4)
	if c.rnd.IntN(10) == 0 {
		first = c.textOrHash(c.rnd.IntN(4))
	}
	wrappers := []string{"", "", "", "", "", "MULTI", "EVAL"} // most requests are single commands
	r := request{wrapper: wrappers[c.rnd.IntN(len(wrappers))], commands: [][]string{first}}
	size := 1 + c.rnd.IntN(3)
	if r.wrapper == "" {
		return r
	}
	for len(r.commands) < size {
		c.seq++
		next := c.grow(c.rnd.IntN(4))
		if tagOf(next[1]) == tagOf(first[1]) {
			r.commands = append(r.commands, next)
		}
	}
	writes := func(words []string) bool {
		return !slices.Contains([]string{"GET", "HGET", "HGETALL", "HLEN", "LRANGE", "PTTL"}, words[0])
	}
	// EVAL runs on the leader, so a later read at a weaker level could return older data than the script saw. Use EVAL_RO for a script that
	// only reads.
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
	script := eachCommand
	if r.strict {
		script = strings.Replace(script, "redis.pcall", "redis.call", 1)
	}
	return [][]string{slices.Concat([]string{r.wrapper, script, strconv.Itoa(len(keys))}, keys, lines)}
}

// receive calls next to read the request's replies. It returns one reply per command, or a single error for the whole request.
func (r request) receive(next func() (any, error)) ([]any, error) {
	answer, err := next()
	if r.wrapper == "" {
		return []any{answer}, err
	}
	if r.wrapper == "MULTI" {
		refused := err // if MULTI is refused, no command may be applied
		for left := len(r.commands) + 1; left > 0 && !connBroken(err); left-- {
			answer, err = next()
		}
		if !connBroken(err) {
			err = cmp.Or(refused, err)
		}
	}
	list, _ := answer.([]any)
	if err == nil && len(list) != len(r.commands) {
		err = node.ErrorReply(fmt.Sprintf("%d commands got the reply %v", len(r.commands), answer)) // no check accepts this answer
	}
	return list, err
}
