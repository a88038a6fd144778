package changes

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/server/resp/client"
)

func bulk(s string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s) }

// reply returns a reply that deletes keys.
func reply(cursor, status string, keys ...string) string {
	text := fmt.Sprintf("*3\r\n%s*%d\r\n", bulk(cursor), len(keys))
	for _, key := range keys {
		text += "*6\r\n$1\r\n7\r\n:5\r\n:0\r\n" + bulk(key) + "+write\r\n*1\r\n*2\r\n$3\r\nDEL\r\n" + bulk(key)
	}
	return text + "+" + status + "\r\n"
}

// line returns the output for a change of reply, with a cursor and a status if they are given.
func line(key string, position ...string) string {
	text := fmt.Sprintf(`{"id":"7","time":5,"db":0,"key":%q,"kind":"write","commands":[["DEL",%[1]q]]`, key)
	if position != nil {
		text += fmt.Sprintf(`,"cursor":%q,"status":%q`, position[0], position[1])
	}
	return text + "}\n"
}

// step is the arguments of a RAFT CHANGES or another whole command that a node expects, and its reply.
type step struct{ request, reply string }

// members returns the reply to INFO overview.
func members(cluster string, others ...string) string {
	text := "overview_cluster:id=" + cluster + "\r\noverview_node0:id=n0,self=1\r\n"
	for i, addr := range others {
		text += fmt.Sprintf("overview_node%d:id=n%[1]d,addr=%s\r\n", i+1, addr)
	}
	return bulk(text)
}

// startNode starts a server that answers INFO with info, and expects the steps. It is silent after the last one.
func startNode(t *testing.T, info string, steps ...step) (addr string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	script := make(chan step, len(steps))
	for _, s := range steps {
		script <- s
	}
	close(script)
	t.Cleanup(func() {
		l.Close()
		for s := range script {
			t.Errorf("%q was not sent", s.request)
		}
	})
	serve := func(conn *client.Conn) {
		defer conn.Close()
		for words, err := conn.Receive(); err == nil; words, err = conn.Receive() {
			answer := info
			if got := fmt.Sprint(words); got != "[INFO overview]" {
				s, ok := <-script
				answer = s.reply
				if ok && got != "[RAFT CHANGES "+s.request+"]" && got != "["+s.request+"]" {
					t.Errorf("got %s, want %s", got, s.request)
				}
			}
			_, _ = io.WriteString(conn, answer)
		}
	}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go serve(client.New(conn))
		}
	}()
	return l.Addr().String()
}

// execute runs the command against the node at addr, and returns its notes.
func execute(ctx context.Context, out io.Writer, addr string, args ...string) (string, error) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	parsed := defineFlags(&cli.Env{Getenv: os.Getenv}, flags)
	if err := flags.Parse(append(args, "-u", "redis://"+addr)); err != nil {
		return "", err
	}
	o, err := parsed()
	if err != nil {
		return "", err
	}
	o.server = o.server.Anonymous()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var notes strings.Builder
	err = run(ctx, o, out, &notes)
	return notes.String(), err
}

func expectOutput(t *testing.T, want, addr string, args ...string) (notes string) {
	t.Helper()
	var out strings.Builder
	notes, err := execute(t.Context(), &out, addr, append(args, "--until-current")...)
	if err != nil || out.String() != want {
		t.Fatalf("error %v, output:\n%swant:\n%s%s", err, &out, want, notes)
	}
	return notes
}

func expectError(t *testing.T, want, addr string, args ...string) {
	t.Helper()
	if _, err := execute(t.Context(), io.Discard, addr, args...); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%q: error %v, want %q", args, err, want)
	}
}

func fileWith(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "cursor")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func expectFile(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || string(got) != want {
		t.Errorf("the file has %q (%v), want %q", got, err, want)
	}
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

func TestSameCommandLineContinues(t *testing.T) {
	t.Parallel()
	addr := startNode(t, members("a"), step{"COPY MATCH * DB 0", reply("c1", "copying", "a", "")},
		step{"c1 MATCH * DB 0", reply("c2", "current")}, step{"c2 MATCH * DB 0", reply("c3", "current", "b")})
	args := []string{"--copy", "--match", "*", "--db", "0", "--cursor-file", filepath.Join(t.TempDir(), "cursor")}
	expectOutput(t, line("a")+line("", "c1", "copying"), addr, args...)
	expectOutput(t, line("b", "c3", "current"), addr, args...)
}

// TestSelectsOnlyIfNeeded: a user who is limited to one database must select it, and others may lack permission for SELECT.
func TestSelectsOnlyIfNeeded(t *testing.T) {
	t.Parallel()
	denied := step{"NOW DB 1", "-NOPERM No permissions to access database\r\n"}
	selected := step{"SELECT 1", "+OK\r\n"}
	addr := startNode(t, members("a"), denied, selected, step{"NOW DB 1", "-TRYAGAIN\r\n"},
		denied, selected, step{"NOW DB 1", reply("c1", "current", "a")})
	expectOutput(t, line("a", "c1", "current"), addr, "--db", "1")
	expectError(t, "access database", startNode(t, members("a"), denied, selected, denied), "--db", "1")
	expectError(t, "'select'", startNode(t, members("a"), denied, step{"SELECT 1", "-NOPERM no 'select'\r\n"}), "--db", "1")
	expectError(t, "with --db", startNode(t, members("a"), step{"NOW", "-NOPERM No permissions to access database\r\n"}))
}

func TestInvisibleCharactersAreEscaped(t *testing.T) {
	t.Parallel()
	got := string(appendBytes(nil, []byte("é 😀\x1b\x7f\u0085\u009b\u2028\u2029\u202e\U000e0041")))
	if want := `"é 😀\u001b\u007f\u0085\u009b\u2028\u2029\u202e\udb40\udc41"`; got != want {
		t.Errorf("got %+q, want %+q", got, want)
	}
}

func TestProgress(t *testing.T) {
	t.Parallel()
	addr := startNode(t, members("a"), step{"c0", reply("c1", "behind", "a")}, step{"c1", reply("c1", "behind")}, step{"c1", reply("c2", "current")})
	expectOutput(t, line("a", "c1", "behind")+`{"cursor":"c2","status":"current"}`+"\n", addr, "--cursor", "c0", "--progress")
}

// TestFailover: one node hangs within a reply, and two others must not be asked for changes.
func TestFailover(t *testing.T) {
	t.Parallel()
	again := step{"c1", "-TRYAGAIN\r\n"} // so that all nodes are tried, in whatever order
	good := startNode(t, members("a"), again, step{"c1", reply("c2", "current", "b", "c")})
	first := startNode(t, members("a", good, startNode(t, members("other")), startNode(t, "-NOAUTH\r\n")),
		step{"NOW", reply("c1", "behind", "a")}, step{"c1", strings.TrimSuffix(reply("c2", "current", "b", "c"), "+current\r\n")}, again)
	notes := expectOutput(t, line("a", "c1", "behind")+line("b")+line("c", "c2", "current"), first, "--timeout", "2s")
	for _, want := range []string{first, "does not answer", "another cluster", "NOAUTH", "continuing at " + good} {
		if !strings.Contains(notes, want) {
			t.Errorf("the notes lack %q:\n%s", want, notes)
		}
	}
}

func TestTransientErrorsWithoutInfo(t *testing.T) {
	t.Parallel()
	addr := startNode(t, "-NOPERM\r\n", step{"NOW", "-LOADING\r\n"}, step{"NOW", "-ERR max number of clients reached\r\n"},
		step{"NOW", "-CLUSTERDOWN\r\n"}, step{"NOW", reply("c1", "current")})
	if notes := expectOutput(t, "", addr); strings.Count(notes, "cannot learn") != 1 || strings.Count(notes, "cannot go on") != 1 {
		t.Errorf("want each problem once:\n%s", notes)
	}
}

// TestSignalDuringOutput also shows that a request without BLOCK follows a wait that returned nothing.
func TestSignalDuringOutput(t *testing.T) {
	t.Parallel()
	idle := reply("c1", "current")
	addr := startNode(t, members("a"), step{"c1", idle}, step{"c1 BLOCK 1000", idle}, step{"c1", idle},
		step{"c1 BLOCK 1000", reply("c2", "current", "a")})
	path := fileWith(t, "\ufeffc1\r\n")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	out := writerFunc(func(b []byte) (int, error) { cancel(); return len(b), nil })
	if notes, err := execute(ctx, out, addr, "--cursor-file", path); err != nil || notes != "" {
		t.Errorf("error %v, notes %q", err, notes)
	}
	expectFile(t, path, "c2\n")
}

func TestFailedOutputKeepsCursor(t *testing.T) {
	t.Parallel()
	addr := startNode(t, members("a"), step{"c1", reply("c2", "current", "a")})
	path := fileWith(t, "c1")
	out := writerFunc(func([]byte) (int, error) { return 1, io.ErrClosedPipe })
	if _, err := execute(t.Context(), out, addr, "--cursor-file", path); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("error %v", err)
	}
	expectFile(t, path, "c1")
}

func TestOutputBeginsOnANewLine(t *testing.T) {
	t.Parallel()
	for before, kept := range map[string]string{"": "", line("a"): line("a"), `{"id":"7","ti`: `{"id":"7","ti` + "\n"} {
		path := fileWith(t, before)
		out, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
		if err != nil {
			t.Fatal(err)
		}
		addr := startNode(t, members("a"), step{"NOW", reply("c1", "behind", "b")}, step{"c1", reply("c2", "current", "c")})
		if _, err := execute(t.Context(), out, addr, "--until-current"); errors.Join(err, out.Close()) != nil {
			t.Error(err)
		}
		expectFile(t, path, kept+line("b", "c1", "behind")+line("c", "c2", "current"))
	}
}

// TestAdviceOnRetention: the limits of the feed are mentioned only if they may be the cause.
func TestAdviceOnRetention(t *testing.T) {
	t.Parallel()
	for cause, want := range map[string]bool{"is too old": true, "is from another history": false, "is of another cluster": false} {
		got := advise(client.Error("CHANGESLOST the cursor "+cause), new(cursorFile)).Error()
		if strings.Contains(got, "changes-keep-bytes") != want {
			t.Errorf("got %q", got)
		}
	}
}

func TestAdvice(t *testing.T) {
	t.Parallel()
	const again = "; begin again with COPY or NOW"
	for answer, want := range map[string]string{
		"ERR DB index is out of range":           "ERR DB index is out of range",
		"CHANGESLOST too old" + again:            "changes: CHANGESLOST too old. To begin again, empty ",
		"CHANGESLOST of another cluster" + again: "changes: CHANGESLOST of another cluster. If this is the right cluster, empty ",
	} {
		if got := advise(client.Error(answer), &cursorFile{path: "f", cursor: "c"}).Error(); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want it to begin with %q", got, want)
		}
	}
}

func TestFatalReplies(t *testing.T) {
	t.Parallel()
	path := fileWith(t, "c1")
	for answer, want := range map[string]string{"CHANGESLOST old": "--copy", "ERR invalid cursor": path, "NOAUTH": "--pass", "NOPERM": "NOPERM"} {
		_, err := execute(t.Context(), io.Discard, startNode(t, members("a"), step{"c1", "-" + answer + "\r\n"}), "--cursor-file", path)
		if _, lost := errors.AsType[*cli.ExitError](err); !strings.Contains(fmt.Sprint(err), want) || lost != (want == "--copy") {
			t.Errorf("%s: error %#v, want one with %q", answer, err, want)
		}
		expectFile(t, path, "c1")
	}
	expectError(t, "--pass", startNode(t, "-NOAUTH\r\n"))
	expectError(t, "is an HTTP port", startNode(t, "HTTP/1.1 400\r\n"))
}

// TestChangeThatIsTooLarge: the command tries the other nodes, and does not retry forever.
func TestChangeThatIsTooLarge(t *testing.T) {
	t.Parallel()
	full := step{"c1", "-OOM the next change needs 9 bytes; give the node more memory, or leave out the key with MATCH\r\n"}
	larger := startNode(t, members("a"), step{"c1", reply("c2", "current", "k")})
	expectOutput(t, line("k", "c2", "current"), startNode(t, members("a", larger), full), "--cursor", "c1")

	path := fileWith(t, "c1")
	expectError(t, "needs 9 bytes. No node could return it. Give a node more memory, or leave out the key with --match",
		startNode(t, members("a"), slices.Repeat([]step{full}, shortageRounds)...), "--cursor-file", path, "--timeout", "1s")
	expectFile(t, path, "c1")
}

func TestRefusedStarts(t *testing.T) {
	t.Parallel()
	addr := startNode(t, members("a"))
	for args, want := range map[string]string{"--cursor=": "empty", "--cursor-file=": "empty", "--match=": "empty", "--db=-1": "--db",
		"--copy --cursor=c": "one of them", "--timeout=0": "positive", "--match=a --match=b": "only once", "--db=0 --db=1": "only once"} {
		expectError(t, want, addr, strings.Fields(args)...)
	}
	for _, content := range []string{"", "\r\n", "\x00\x00", "c1\nc2\n", "c\xff"} {
		path := fileWith(t, content)
		expectError(t, "is damaged", addr, "--copy", "--cursor-file", path)
		expectFile(t, path, content)
	}
	path := fileWith(t, "c1")
	expectError(t, "not a cursor file", addr, "--cursor-file", t.TempDir())
	expectError(t, "no such file", addr, "--cursor-file", path+"s/missing")
	expectError(t, "another cursor", addr, "--cursor-file", path, "--cursor", "c2")
}

func TestLockOutlastsSave(t *testing.T) {
	t.Parallel()
	addr := startNode(t, members("a"))
	path := fileWith(t, "c1")
	f, err := openCursorFile(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.close()
	if err := errors.Join(f.save("c2"), os.Symlink(path, path+"-link")); err != nil {
		t.Fatal(err)
	}
	expectError(t, "another process", addr, "--cursor-file", path)
	expectError(t, "another process", addr, "--cursor-file", path+"-link")
}

// FuzzOutput: any bytes survive as a key, and any reply that is accepted becomes lines of JSON.
func FuzzOutput(f *testing.F) {
	for _, seed := range []string{"", "<é>&\u2028\ufffd", "\"\\\r\n\t\x00\x1f\x7f", "\xff", "\xed\xa0\x80", `{"base64":"/w=="}`,
		reply("c", "current", "a", "b"), "*3\r\n$9223372036854775807\r\n", "*3\r\n$1\r\nc\r\n*9999999999\r\n", "\n"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, input string) {
		if b, err := readBatch(bufio.NewReader(strings.NewReader(input))); err == nil {
			for l := range bytes.Lines(encode(b)) {
				if !json.Valid(l) {
					t.Errorf("%q is not JSON", l)
				}
			}
		}
		b, err := readBatch(bufio.NewReader(strings.NewReader(reply("c", "current", input))))
		var text struct{ Key string }
		if err == nil && json.Unmarshal(encode(b), &text) != nil {
			var binary struct{ Key struct{ Base64 []byte } }
			err = json.Unmarshal(encode(b), &binary)
			text.Key = string(binary.Key.Base64)
		}
		if err != nil || text.Key != input {
			t.Errorf("%q has become %q, error %v", input, text.Key, err)
		}
	})
}
