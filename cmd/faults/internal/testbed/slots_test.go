package testbed

import "testing"

func TestSlots(t *testing.T) {
	if got := SlotOf("123456789"); got != 0x31c3 { // the check value of the CRC
		t.Errorf("the slot is %d", got)
	}
	for n := range StaticTags {
		if IsBusy(SlotOf(StaticTag(n))) {
			t.Errorf("clients change the slot of %s", StaticTag(n))
		}
	}
	set, err := ParseSlots("7,0-3,2-4,16383")
	if want := "0-4,7-7,16383-16383"; err != nil || set.String() != want {
		t.Errorf("got %v and error %v, want %s", set, err, want)
	}
}
