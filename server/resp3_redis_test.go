package server

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// rawReply is a reply as it is sent, split into its parts. A part is a line, followed by the bytes of the string if it is one.
type rawReply []string

func readRaw(in *bufio.Reader) (rawReply, error) {
	line, err := in.ReadString('\n')
	if err != nil {
		return nil, err
	}
	r := rawReply{line}
	n, err := strconv.Atoi(strings.TrimSpace(line[1:]))
	if err != nil || n < 0 {
		return r, nil
	}
	switch line[0] {
	case '$', '=', '!':
		b := make([]byte, n+2)
		_, err := io.ReadFull(in, b)
		r[0] += string(b)
		return r, err
	case '%', '|':
		n *= 2
	case '*', '~', '>':
	default:
		return r, nil
	}
	for range n {
		part, err := readRaw(in)
		if err != nil {
			return r, err
		}
		r = append(r, part...)
	}
	return r, nil
}

// types returns the types of the reply's parts. Consecutive parts of the same type count once.
func (r rawReply) types() string {
	var kinds []byte
	for _, part := range r {
		kinds = append(kinds, part[0])
	}
	return string(slices.Compact(kinds))
}

// rawPair is a connection to redraft and one to redis-server, over which the same commands are sent.
type rawPair struct {
	t        *testing.T
	us, them *client
}

func dialPair(t *testing.T, n *node, theirs string, protocol int) *rawPair {
	p := &rawPair{t, n.dial(), dialAddr(t, theirs)}
	p.ask(words(fmt.Sprint("hello ", protocol))...)
	return p
}

func (p *rawPair) ask(line ...string) (ours, theirs rawReply) {
	p.t.Helper()
	var replies [2]rawReply
	for i, c := range []*client{p.us, p.them} {
		c.write(request(line...))
		r, err := readRaw(c.in)
		if err != nil {
			p.t.Fatalf("%q: %v", line, err)
		}
		replies[i] = r
	}
	return replies[0], replies[1]
}

// TestRawReplies sends random commands on the data to redraft and redis-server, with RESP2 and RESP3, and compares the bytes of
// the replies. One in four commands has an invalid argument.
func TestRawReplies(t *testing.T) {
	t.Parallel()
	compareRawReplies(t, redistest.StartTCP(t), "7.0", redistest.UnknownTo70)
}

// TestRawReplies86 is TestRawReplies for redis-version 8.6 and that server.
func TestRawReplies86(t *testing.T) {
	t.Parallel()
	compareRawReplies(t, redistest.Redis86.StartTCP(t), "8.6", func(words []string) bool {
		return redistest.UnknownTo86(words) || redistest.Breaks86(words)
	})
}

// compareRawReplies compares a node with the server at the address theirs. unknown reports the options that this server lacks.
func compareRawReplies(t *testing.T, theirs, version string, unknown func(words []string) bool) {
	for _, protocol := range []int{2, 3} {
		t.Run(fmt.Sprint("RESP", protocol), func(t *testing.T) {
			n := start(t)
			p := dialPair(t, n, theirs, protocol)
			p.ask("CONFIG", "SET", "redis-version", version)
			p.ask("FLUSHALL")
			seed := rand.Uint64()
			t.Logf("seed %d", seed)
			rnd := rand.New(rand.NewPCG(seed, 0))
			var specs []*command.Spec
			for _, s := range commandTable(n.srv).All() {
				specs = append(specs, rawSpecs(s)...)
			}
			specs = slices.DeleteFunc(specs, func(s *command.Spec) bool {
				_, info := p.ask("COMMAND", "INFO", s.FullName())
				return len(info) == 2 // an array with a null
			})
			rounds := randomRounds(2000, 8000)
			var history []string
			for range rounds {
				line := rawLine(rnd, specs[rnd.IntN(len(specs))])
				if unknown(line) {
					continue
				}
				a, b := p.ask(line...)
				history = append(history, fmt.Sprintf("%.100q", line))
				if !sameRaw(strings.ToLower(line[0]), a, b) {
					t.Fatalf("after\n%s\nredraft replied\n%.300q\nredis-server replied\n%.300q", strings.Join(history[max(0, len(history)-200):], "\n"), a, b)
				}
			}
		})
	}
}

// rawSpecs returns s, or its subcommands, without those that do not work on data.
func rawSpecs(s *command.Spec) (list []*command.Spec) {
	if s.Container() {
		for _, sub := range s.Sub {
			list = append(list, rawSpecs(sub)...)
		}
		return list
	}
	if s.Is(command.Own) || !s.IsRead() && !s.IsWrite() || s.Is(command.Blocking) || s.Name == "help" || s.Name == "spop" || s.Name == "flushall" {
		return nil
	}
	if s.Group == "server" || s.Group == "scripting" {
		return nil // these are tested with testdata/session.txt and with transcripts
	}
	if s.Name == "vadd" {
		return nil // each server builds its own graph; see fsm.TestVectorSetDifferential86
	}
	if s.Name == "migrate" {
		return nil // it would try to connect to random addresses
	}
	if strings.HasSuffix(s.Name, "scan") || s.Name == "sort" || s.Name == "sort_ro" || s.Name == "swapdb" || s.Name == "move" || s.Name == "restore" || s.Name == "xautoclaim" {
		return nil
	}
	return []*command.Spec{s}
}

func rawLine(rnd *rand.Rand, s *command.Spec) []string {
	group := s.Group
	args := s.Random(rnd.IntN, func(a *usage.Argument) []byte {
		switch {
		case a.Type == usage.Key:
			return fmt.Appendf(nil, "%s:%d", []string{group, group, group, "string"}[rnd.IntN(4)], rnd.IntN(3))
		case a.Type == usage.UnixTime || strings.HasSuffix(a.Name, "seconds"):
			return []byte("4000000000000")
		case a.Type == usage.Integer:
			return strconv.AppendInt(nil, int64(rnd.IntN(12)-3), 10)
		case a.Type == usage.Double:
			return []byte([]string{"1", "2.5", "-0.1", "1e30", "inf", "3.0000000000000001", "123456789012345680"}[rnd.IntN(7)])
		case a.Name == "id" || a.Name == "start" && group == "stream" || a.Name == "end" && group == "stream":
			return []byte([]string{"0", "1-1", "2-2", "-", "+", "9-9"}[rnd.IntN(6)])
		case a.Name == "group" || a.Name == "consumer":
			return []byte("g")
		}
		return []byte([]string{"a", "b", "1", "2.5", "", "x y"}[rnd.IntN(6)])
	})
	line := make([]string, len(args))
	for i, a := range args {
		line[i] = string(a)
	}
	if len(line) > 2 && rnd.IntN(4) == 0 {
		line[1+rnd.IntN(len(line)-1)] = []string{"", "0", "-1", "nan", "1e400", "x"}[rnd.IntN(6)]
	}
	return line
}

// digits matches numbers, which may differ in the replies of some commands.
var digits = regexp.MustCompile(`[0-9]+`)

func sameRaw(name string, a, b rawReply) bool {
	if slices.Equal(a, b) {
		return true
	}
	switch name {
	case "keys", "smembers", "sunion", "sinter", "sdiff", "hgetall", "hkeys", "hvals", "srandmember", "hrandfield",
		"zrandmember", "randomkey", "xinfo", "xpending", "xclaim", "object", "memory", "dump", "xadd", "xread", "xrange", "xrevrange", "xreadgroup":
		return a.types() == b.types()
	case "ttl", "pttl", "expiretime", "pexpiretime", "httl", "hpttl", "hexpiretime", "hpexpiretime",
		"expire", "pexpire", "hpexpire": // with GT and LT, the ms between two commands decide
		return len(a) == len(b) && digits.ReplaceAllString(strings.Join(a, ""), "1") == digits.ReplaceAllString(strings.Join(b, ""), "1")
	}
	theirs := strings.TrimRight(b[0], "\r\n")
	theirs = strings.Replace(theirs, "'"+strings.ToUpper(name)+"' command", "'"+name+"' command", 1) // Redis names VSIM and its relatives in upper case
	return a[0][0] == '-' && b[0][0] == '-' && strings.HasPrefix(a[0], theirs)
}

// TestRawSessionReplies sends the commands in testdata/session.txt, which are about the node or the connection, to redraft and
// redis-server with RESP2 and RESP3. It compares the bytes of the replies. If a line begins with ~, it compares only the types of
// the reply's parts.
func TestRawSessionReplies(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("testdata/session.txt")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	theirs := redistest.StartTCP(t, "--enable-debug-command", "yes")
	n := start(t, "enable-debug-command", "yes")
	for _, protocol := range []int{2, 3} {
		t.Run(fmt.Sprint("RESP", protocol), func(t *testing.T) {
			p := dialPair(t, n, theirs, protocol)
			for _, line := range lines {
				exact := !strings.HasPrefix(line, "~")
				a, b := p.ask(words(strings.TrimPrefix(line, "~"))...)
				if exact && !slices.Equal(a, b) || a.types() != b.types() {
					t.Errorf("%s\nredraft replied\n%.400q\nredis-server replied\n%.400q", line, a, b)
				}
			}
		})
	}
}
