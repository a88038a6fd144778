package diskspace

import "testing"

func TestStat(t *testing.T) {
	if free, total, err := Stat(t.TempDir()); err != nil || free <= 0 || free > total {
		t.Errorf("%d of %d bytes are free, error %v", free, total, err)
	}
}
