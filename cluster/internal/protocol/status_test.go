package protocol

import (
	"testing"

	"github.com/redraftdb/redraft/cluster/diskspace"
)

// TestStatusWithoutLevel decodes the status from a version without feature levels.
func TestStatusWithoutLevel(t *testing.T) {
	t.Parallel()
	b := (&NodeStatus{Term: 3, ClientAddr: "c", FeatureLevel: 5}).Encode()
	s, err := DecodeStatus(b)
	if err != nil || s.FeatureLevel != 5 {
		t.Fatalf("the status was decoded as %+v, %v", s, err)
	}
	s, err = DecodeStatus(b[:len(b)-2]) // the first version does not send the last two bytes
	if err != nil || s.FeatureLevel != 0 || s.ClientAddr != "c" {
		t.Fatalf("the status without a level was decoded as %+v, %v", s, err)
	}
}

func TestSpaceInStatus(t *testing.T) {
	t.Parallel()
	want := NodeStatus{Term: 3, ClientAddr: "c", FeatureLevel: 7, Space: diskspace.Report{Known: true, Spare: -5, SpareForDeletes: 1 << 40}}
	got, err := DecodeStatus(want.Encode())
	if err != nil || got.Space != want.Space || got.FeatureLevel != want.FeatureLevel || got.ClientAddr != want.ClientAddr {
		t.Errorf("decoded %+v, %v", got, err)
	}
	want.Space = diskspace.Report{}
	if got, err := DecodeStatus(want.Encode()); err != nil || got.Space.Known || got.FeatureLevel != want.FeatureLevel {
		t.Errorf("the status of a version that does not report its disk: %+v, %v", got, err)
	}
}

// TestAgreedTimeInStatus: the times follow the port, which a node may not have.
func TestAgreedTimeInStatus(t *testing.T) {
	t.Parallel()
	for _, port := range []uint64{0, 26379} {
		for _, ms := range []int64{0, 1798349924000} {
			got, err := DecodeStatus((&NodeStatus{SentinelPort: port, AgreedTime: ms, LogTime: 2 * ms}).Encode())
			if err != nil || got.SentinelPort != port || got.AgreedTime != ms || got.LogTime != 2*ms {
				t.Errorf("port %d and time %d were decoded as %+v, %v", port, ms, got, err)
			}
		}
	}
}

// TestSentinelPortInStatus: the port follows the report about the disk, which a node may not have.
func TestSentinelPortInStatus(t *testing.T) {
	t.Parallel()
	for _, space := range []diskspace.Report{{}, {Known: true, Spare: -5, SpareForDeletes: 7}} {
		for _, port := range []uint64{0, 26379} {
			got, err := DecodeStatus((&NodeStatus{Space: space, SentinelPort: port}).Encode())
			if err != nil || got.SentinelPort != port || got.Space.OrUnlimited() != space.OrUnlimited() {
				t.Errorf("port %d and space %+v were decoded as %+v, %v", port, space, got, err)
			}
		}
	}
}
