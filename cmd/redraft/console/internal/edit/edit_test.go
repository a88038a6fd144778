package edit

import (
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// FuzzDraft: every value must survive what a browser does to the text of a field.
func FuzzDraft(f *testing.F) {
	for _, value := range []string{"", "\na\\n\tü\n", "a\r\nb\rc", "\x00\xff\"'\\", "\ufffd", "\u202e\u0085"} {
		f.Add(value)
	}
	browser := strings.NewReplacer("\r\n", "\r\n", "\r", "\r\n", "\n", "\r\n", "\x00", "\ufffd")
	f.Fuzz(func(t *testing.T, value string) {
		d := DraftOf(value)
		d.Text = browser.Replace(strings.ToValidUTF8(d.Text, "\ufffd"))
		if got, err := d.Value(); len(value) <= MaxBytes && (got != value || err != nil) {
			t.Errorf("%q has become %q, %v", value, got, err)
		}
	})
}

// TestWriteBeforeExec: another client writes after the version was checked. TestConsoleEdits covers the types, on real nodes.
func TestWriteBeforeExec(t *testing.T) {
	t.Parallel()
	addr := redistest.StartTCP(t)
	open := func() *observe.Conn {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		c, err := observe.Open(t.Context(), conn, "test", observe.Login{})
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	for _, c := range []struct {
		field  string
		writes int
		err    error
		want   string
	}{{"f", 1, ErrChanged, "theirs"}, {"other", 1, nil, "ours"}, {"other", attempts, ErrBusy, "old"}} {
		ours := open()
		theirs := open()
		target := Target{"k", new("f")}
		_, _ = ours.Do(0, "HSET", "k", "f", "old")
		old, _ := Read(ours, target)
		err := change(ours, target, old.Version, func(Value) (_ []command, err error) {
			c.writes--
			if c.writes >= 0 {
				_, err = theirs.Do(0, "HSET", "k", c.field, "theirs")
			}
			return []command{{"HSET", "k", "f", "ours"}}, err
		})
		if now, _ := Read(theirs, target); !errors.Is(err, c.err) || now.Text != c.want {
			t.Errorf("%+v: got %q, %v", c, now.Text, err)
		}
	}
}

// TestLossyDocuments: the node would store something other than what the review shows, so the editor must reject these documents.
func TestLossyDocuments(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`{"a": 1, "b": {"a": "a"}, "c": [{"a": 1}, {"a": 2}, "c", "c"]}`: "",
		`[18446744073709551615, -9223372036854775808, -0, 1e30, 1.5]`:    "",
		"{\"\xfe\": 1, \"\xff\": 2}":                                     "",

		"{\"a\": [{}],\n\"\\u0061\": 2}": `Line 2: the object already has a member named "a"`,
		`[{"a": {"b": 1, "b": 1}}]`:      `a member named "b"`,
		`[18446744073709551616]`:         "would be rounded",
		`{"a": -9223372036854775809}`:    "would be rounded",
	} {
		_, err := Value{Type: documentType}.Parse(Draft{Text: text})
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
