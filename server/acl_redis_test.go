package server

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

const aclConversations = "testdata/acl.txt"

// conversation is a section of a file: a heading, and commands with their replies.
type conversation struct {
	heading string
	lines   []exchange
}

// exchange is a command and its reply.
type exchange struct {
	number    int // the number of its line in the file
	who, line string
	answer    []string
}

// TestACLConversations runs the commands in testdata/acl.txt, which are about users, on redis-server, a leader and a follower.
// All must give the same replies. With -rewrite, the replies of redis-server are written to the file.
func TestACLConversations(t *testing.T) {
	all, head := readConversations(t, aclConversations)
	converse := func(t *testing.T, addr string, record bool) {
		for i := range all {
			all[i].run(t, func() net.Conn { return dialTCP(t, addr) }, record)
		}
	}
	t.Run("redis-server", func(t *testing.T) {
		converse(t, redistest.StartTCP(t), *rewrite)
		if *rewrite {
			writeConversations(t, aclConversations, head, all)
		}
	})
	t.Run("leader", func(t *testing.T) { converse(t, start(t).addr, false) })
	t.Run("follower", func(t *testing.T) { converse(t, start(t).follower().addr, false) })
}

func dialTCP(t *testing.T, addr string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.SetDeadline(time.Now().Add(60 * time.Second))
	return conn
}

func readConversations(t *testing.T, path string) (all []conversation, head []string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for i, line := range strings.Split(strings.TrimSpace(string(text)), "\n") {
		c := &conversation{}
		if len(all) > 0 {
			c = &all[len(all)-1]
		}
		who, command, is := strings.Cut(line, "> ")
		switch {
		case strings.HasPrefix(line, "== "):
			all = append(all, conversation{heading: line[3:]})
		case len(all) == 0:
			head = append(head, line)
		case line == "":
		case is && len(who) == 1:
			c.lines = append(c.lines, exchange{number: i + 1, who: who, line: command})
		default:
			last := &c.lines[len(c.lines)-1]
			last.answer = append(last.answer, line)
		}
	}
	return all, head
}

func writeConversations(t *testing.T, path string, head []string, all []conversation) {
	var b strings.Builder
	for _, line := range head {
		fmt.Fprintln(&b, line)
	}
	for i, c := range all {
		if i > 0 {
			fmt.Fprintln(&b)
		}
		fmt.Fprintln(&b, "==", c.heading)
		for _, l := range c.lines {
			fmt.Fprintf(&b, "%s> %s\n", l.who, l.line)
			for _, a := range l.answer {
				fmt.Fprintln(&b, a)
			}
		}
	}
	if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

// run sends the commands of the conversation to a server, each over the connection that the file names. It compares the replies,
// or stores them if record is set.
func (c *conversation) run(t *testing.T, dial func() net.Conn, record bool) {
	t.Helper()
	clients := map[string]*client{}
	connect := func(who string) *client {
		if clients[who] == nil {
			conn := dial()
			clients[who] = &client{t: t, conn: conn, in: bufio.NewReader(conn)}
		}
		return clients[who]
	}
	defer func() {
		for _, c := range clients {
			_ = c.conn.Close()
		}
	}()
	admin := connect("cleanup")
	for user := range strings.FieldsSeq("lena x X y r s t u d p root") {
		admin.do("acl deluser " + user)
	}
	admin.do(`acl deluser ""`)
	admin.do("flushall")
	defer func() {
		for _, line := range []string{"auth root x", "config set requirepass ''", "acl setuser default reset on nopass ~* &* +@all", "acl setuser default nopass"} {
			admin.do(line)
		}
	}()
	for i := range c.lines {
		l := &c.lines[i]
		got := strings.Split(comparableReply(connect(l.who), l.line), "\n")
		if record {
			l.answer = got
		} else if strings.Join(got, "\n") != strings.Join(l.answer, "\n") {
			t.Errorf("%s:%d, %s\n%s> %s\n got %s\nwant %s", aclConversations, l.number, c.heading, l.who, l.line,
				strings.Join(got, "\n"), strings.Join(l.answer, "\n"))
		}
	}
}

// comparableReply sends a command and returns its reply, without the parts in which two servers may differ. It returns "(closed)"
// if the server has closed the connection.
func comparableReply(c *client, line string) string {
	_, err := c.conn.Write([]byte(request(words(line)...)))
	answer := "(closed)"
	if err == nil {
		if a, err := readReply(c.in); err == nil {
			answer = a
		}
	}
	answer = aclLogChanges.ReplaceAllString(answer, "${1}AGE client-info INFO$2")
	return helloChanges.ReplaceAllString(answer, "id :ID mode standalone role ROLE ")
}

// These match the parts of replies in which two servers may differ.
var (
	aclLogChanges = regexp.MustCompile(`(age-seconds )[,0-9.e-]+ client-info id=[^\n]*?\n?([\]}])`)
	helloChanges  = regexp.MustCompile(`id :\d+ mode standalone role \w+ `)
)
