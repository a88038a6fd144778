package cursors

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
)

func encode(words string) []byte { return []byte(strings.ReplaceAll(words+" ", " ", "\r\n")) }

// open returns the first page of a reply, with one row, and the cursor.
func open(s *Store, protocol int, reply string) (page string, id int64) {
	out := output.New(protocol, nil)
	s.Open(Owner{}, func() bool { return true }, encode(reply), Options{Index: "i", IndexLimit: 2 * maxCursors, Count: 1, IdleMS: 1000}, out)
	if elements := output.ElementsOf(out.Buf); len(elements) == 2 {
		return string(elements[0]), output.IntegerIn(elements[1])
	}
	return output.ErrorText(out.Buf), 0
}

func read(s *Store, owner Owner, protocol int, id int64, count int) string {
	out := output.New(protocol, nil)
	s.Read(owner, id, count, out)
	return string(out.Buf)
}

func TestPages(t *testing.T) {
	for protocol, form := range map[int]string{2: "*%[2]d :3 %[3]s", 3: "%%3 +format +results +results *%[1]d %[3]s +warning *0"} {
		with := func(rows ...string) string { return fmt.Sprintf(form, len(rows), len(rows)+1, strings.Join(rows, " ")) }
		var s Store
		page, id := open(&s, protocol, with("*1 +a", "*0", "*1 +c"))
		if page != string(encode(with("*1 +a"))) {
			t.Errorf("the first page is %q", page)
		}
		if read(&s, Owner{Generation: 1}, protocol, id, 0)[0] != '-' || read(&s, Owner{}, 5-protocol, id, 0)[0] != '-' {
			t.Error("the cursor is open to another user or protocol")
		}
		if got := read(&s, Owner{}, protocol, id, 5); got != string(encode("*2 "+with("*0", "*1 +c")+" :0")) || s.bytes != 0 {
			t.Errorf("the last page is %q, and %d bytes are left", got, s.bytes)
		}
	}
}

func TestFullPageIsNeverTheLast(t *testing.T) {
	var s Store
	_, id := open(&s, 2, "*3 :2 +a +b")
	for _, want := range []string{fmt.Sprint("*2 *2 :2 +b :", id), "*2 *1 :0 :0"} {
		if got := read(&s, Owner{}, 2, id, 0); got != string(encode(want)) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	_, id = open(&s, 3, "%3 +results *1 +a +total_results :1 +warning *0")
	if got := read(&s, Owner{}, 3, id, 0); got != string(encode("*2 %3 +results *0 +total_results :0 +warning *0 :0")) {
		t.Errorf("the empty page of RESP3 is %q", got)
	}
	if _, id = open(&s, 2, "*2 :1 +a"); !s.Delete(Owner{}, id) {
		t.Error("a full first page has no cursor")
	}
	if _, id = open(&s, 2, "*1 :0"); id != 0 || len(s.perIndex) != 0 {
		t.Errorf("an empty result has the cursor %d, and the counts are %v", id, s.perIndex)
	}
}

func TestLimitOfIndex(t *testing.T) {
	var s Store
	defer s.Close()
	for i, index := range []string{"a", "b", "a", "a"} {
		out := output.New(2, nil)
		s.Open(Owner{}, nil, encode("*2 :1 +a"), Options{Index: index, IndexLimit: 2, Count: 1, IdleMS: 60_000}, out)
		if refused := output.ErrorText(out.Buf) == errs.CursorsOfIndex(2); refused != (i == 3) {
			t.Errorf("cursor %d: %q", i, out.Buf)
		}
	}
}

func TestLimitAndExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const reply = "*4 :3 +a +b +c"
		var s Store
		defer s.Close()
		var last int64
		for range maxCursors {
			_, last = open(&s, 2, reply)
		}
		if got, _ := open(&s, 2, reply); got != errs.CursorsFull {
			t.Errorf("one more cursor: %q", got)
		}
		time.Sleep(700 * time.Millisecond)
		read(&s, Owner{}, 2, last, 0)
		time.Sleep(700 * time.Millisecond)
		if !s.Delete(Owner{}, last) || len(s.byID) != 0 {
			t.Errorf("the cursor that was read has expired, or %d others have not", len(s.byID))
		}
	})
}
