package bigbuf

import (
	"bytes"
	"testing"
)

func TestMoveKeepsItsNeighbours(t *testing.T) {
	want := bytes.Repeat([]byte("1234567"), Large/7+10_000)
	for _, margin := range []int{0, 1, 4095, 4096, 4097} {
		all := bytes.Clone(want)
		end := len(all) - margin
		if got := Move([]byte("x"), all[margin:end]); got[0] != 'x' || !bytes.Equal(got[1:], want[margin:end]) {
			t.Errorf("margin %d: the moved bytes differ", margin)
		}
		Free(all[margin:end])
		if !bytes.Equal(all[:margin], want[:margin]) || !bytes.Equal(all[end:], want[end:]) {
			t.Errorf("margin %d: bytes outside of the slice have changed", margin)
		}
	}
}
