package entry

import (
	"encoding/hex"
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"
)

func timedHead() Head {
	times := Times(nil).Append(2, -1500*time.Microsecond).Append(0, time.Second).Append(1, 7*time.Microsecond)
	return Head{Origin: 1, Incarnation: 2, Sequence: 3, Timestamp: 4, Seed: 5, Term: 6, Times: times}
}

const goldenTimed = "03" + "00" +
	"0100000000000000" + "0200000000000000" + "0300000000000000" + "0400000000000000" + "0500000000000000" + "06" + "00" +
	"05" + "02" + "b717" + "01" + "0e" +
	"03" + "01" + "61" + "00" + "03" + "000102"

func TestGoldenTimed(t *testing.T) {
	items := [][]byte{[]byte("a"), {}, {0, 1, 2}}
	data := Append(nil, timedHead(), items)
	if got := hex.EncodeToString(data[:len(data)-ChecksumSize]); got != goldenTimed {
		t.Fatalf("got  %s\nwant %s", got, goldenTimed)
	}
	if size := Size(timedHead(), items); len(data) > size {
		t.Errorf("the encoding has %d bytes, and Size returned %d", len(data), size)
	}
	head, _, err := Decode(data, nil)
	if err != nil || !reflect.DeepEqual(head, timedHead()) {
		t.Fatalf("decoded as %+v, %v", head, err)
	}
	if got, want := head.AppendTimes(nil), []int64{2500, 2500, 4007}; !slices.Equal(got, want) {
		t.Errorf("the times are %v, want %v", got, want)
	}
	for n := headSize; n < len(data)-ChecksumSize; n++ {
		if _, _, err := Decode(seal(data[:n]), nil); err == nil {
			t.Errorf("Decode returned no error for the first %d bytes", n)
		}
	}
}

func TestTimesMustCoverItems(t *testing.T) {
	for _, times := range []Times{{2, 0}, {4, 0}, {3}, {3, 0x80}, {0, 0, 3, 0}, Times(nil).Append(maxItems, 0)} {
		head := timedHead()
		head.Times = times
		if _, _, err := Decode(Append(nil, head, make([][]byte, 3)), nil); !errors.Is(err, ErrTimes) {
			t.Errorf("%v: %v, want %v", times, err, ErrTimes)
		}
	}
}
