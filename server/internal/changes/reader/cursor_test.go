package reader

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"reflect"
	"testing"

	"github.com/redraftdb/redraft/fsm/changefeed"
)

const storedCursor = "AQPQzuX5CwUCAYCAgIDQCQAB6AcDAgICgICAgIAgBQYEAAAAAPHHpwY"

// TestStoredCursor: consumers keep cursors across upgrades.
func TestStoredCursor(t *testing.T) {
	t.Parallel()
	want := &Cursor{groups: []*progress{{0, opened, 1000, 3, 2}, {2, dropped, 1 << 40, 5, 6}, {4, added, 0, 0, 0}}, lastGroup: 5, next: 2,
		partial: true, copying: true, place: changefeed.Place{DB: 1, Cursor: 77 << 32}}
	if got, err := ParseCursor([]byte(storedCursor), "id"); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v and %v; the text is now %s", got, err, want.Text("id"))
	}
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
