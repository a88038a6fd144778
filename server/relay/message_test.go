package relay

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/server/consistency"
)

func TestGoldenBytes(t *testing.T) {
	t.Parallel()
	h := Header{Group: 3, User: "u", Generation: 5, ACLIndex: 6, Addr: "a:1", Protocol: 3, WroteAt: 300, NoTouch: true, Tracks: true,
		Broadcast: true, Level: consistency.Level{Kind: consistency.Bounded, MaxAge: 9 * time.Millisecond}, Prefixes: []string{"p"}}
	frame := append(appendRequest(nil, &h, 2), "xy"...)
	if want := "\x01\x00\x00\x00\x15\x03\x00\x0d\x03\x02\x09\xac\x02\x05\x06\x01u\x03a:1\x01\x01pxy"; string(frame) != want {
		t.Errorf("request: got %q, want %q", frame, want)
	}
	_, body, err := readFrame(bytes.NewReader(frame))
	if got, _ := parseRequest(body); err != nil || !reflect.DeepEqual(got, Request{h, []byte("xy")}) {
		t.Errorf("the request was read as %+v, %v", got, err)
	}
	result := Result{WroteAt: 13, Applied: 4, Dropped: true, Local: 1, Replicas: 2,
		RepeatWith: []byte("c"), Times: []int64{13, 10}} // as in CR LF
	notice := AppendResult(nil, result)
	if want := ">2\r\n$6\r\nresult\r\n$9\r\n\r\x04\x01\x01\x02\x01c\r\n\r\n"; string(notice) != want {
		t.Errorf("result: got %q, want %q", notice, want)
	}
	if got, err := parseResult(notice[len(noticeResult):]); err != nil || !reflect.DeepEqual(got, result) {
		t.Errorf("the result was read as %+v, %v", got, err)
	}
	if got := appendRequest(nil, &Header{Protocol: 2, Confirms: true}, 0)[frameHeadSize:]; !bytes.HasPrefix(got, []byte("\x00\x00\x80\x02\x02")) {
		t.Errorf("request with the flag 256: got %q", got)
	}
	if got, want := string(AppendResult(nil, Result{Delayed: true})), noticeResult+"$6\r\n\x00\x00\x02\x00\x00\x00\r\n"; got != want {
		t.Errorf("result with the flag 2: got %q, want %q", got, want)
	}
	if got, want := string(opening(kindStream, 7)), "\x01\x02\x00\x00\x00\x00\x00\x00\x00\x07"; got != want {
		t.Errorf("opening: got %q, want %q", got, want)
	}
}

// TestScanner: the end of each value must be found, however the bytes are cut.
func TestScanner(t *testing.T) {
	t.Parallel()
	values := []string{"+OK\r\n", "-ERR 12 a-b\r\n", ":-5\r\n", ":9223372036854775807\r\n", "$-1\r\n", "*-1\r\n", "_\r\n", "*0\r\n",
		"$0\r\n\r\n",
		"$7\r\n>1\r\n*2\n\r\n", "*2\r\n*1\r\n$1\r\na\r\n,-1.5\r\n", "%1\r\n#t\r\n~1\r\n(12\r\n",
		"|1\r\n+a\r\n+b\r\n=5\r\ntxt:x\r\n", noticeClosing}
	all := []byte(strings.Join(values, ""))
	for size := 1; size <= len(all); size++ {
		var s scanner
		got := []string{""}
		for rest := all; len(rest) > 0; {
			n, ended := s.scan(rest[:min(size, len(rest))])
			got[len(got)-1] += string(rest[:n])
			rest = rest[n:]
			if ended {
				got = append(got, "")
			}
		}
		if !reflect.DeepEqual(got[:len(got)-1], values) {
			t.Fatalf("in pieces of %d bytes: got %q", size, got)
		}
	}
}

// FuzzMessages: no bytes from another node may cause a panic.
func FuzzMessages(f *testing.F) {
	f.Add(appendRequest(nil, &Header{Protocol: 2, Prefixes: []string{"p"}}, 0)[frameHeadSize:])
	f.Add(AppendResult([]byte("+OK\r\n"+noticeChanged+"*1\r\n$1\r\nk\r\n"), Result{Times: []int64{1}}))
	f.Add([]byte(noticeChanged + "*1\r\n$-1\r\n" + noticeChanged + "*-1\r\n" + noticeResult + ":1\r\n"))
	f.Add([]byte(noticeChanged + "*1\r\n$-12\r\n"))
	f.Fuzz(func(_ *testing.T, b []byte) {
		_, _ = parseRequest(b)
		s := newStream(nil, nil)
		s.open = true
		_ = s.receive(&incoming{}, b)
	})
}
