package reader

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"reflect"
	"testing"

	"github.com/redraftdb/redraft/fsm/changefeed"
)

const (
	storedCursor        = "AQPQzuX5CwUCAYCAgIDQCQAB6AcDAgICgICAgIAgBQYEAAAAAPHHpwY"
	storedWithHistories = "AQfQzuX5CwUCAYCAgIDQCQAB6AcDAgcCAoCAgICAIAUG_____w8EAAAAAACllrm-"
)

// TestStoredCursor: consumers keep cursors across upgrades.
func TestStoredCursor(t *testing.T) {
	t.Parallel()
	want := &Cursor{groups: []*progress{{0, opened, 1000, 3, 2, 0}, {2, dropped, 1 << 40, 5, 6, 0}, {4, added, 0, 0, 0, 0}}, lastGroup: 5, next: 2,
		partial: true, copying: true, place: changefeed.Place{DB: 1, Cursor: 77 << 32}}
	expect := func(text string) {
		if got, err := ParseCursor([]byte(text), "id"); err != nil || !reflect.DeepEqual(got, want) || string(want.Text("id")) != text {
			t.Errorf("got %+v and %v; the text is now %s", got, err, want.Text("id"))
		}
	}
	expect(storedCursor)
	want.groups[0].history, want.groups[1].history = 7, 1<<32-1
	expect(storedWithHistories)
}

// FuzzCursor gets past the checksum.
func FuzzCursor(f *testing.F) {
	b, _ := base64.RawURLEncoding.DecodeString(storedCursor)
	f.Add(b[:len(b)-crc32.Size])
	f.Fuzz(func(t *testing.T, b []byte) {
		b = binary.LittleEndian.AppendUint32(b[:len(b):len(b)], crc32.ChecksumIEEE(b))
		if c, err := ParseCursor(base64.RawURLEncoding.AppendEncode(nil, b), "id"); err == nil {
			if again, err := ParseCursor(c.Text("id"), "id"); err != nil || !reflect.DeepEqual(c, again) {
				t.Fatalf("%+v has become %+v: %v", c, again, err)
			}
		}
	})
}
