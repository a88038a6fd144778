package admin

import "testing"

func TestParseSlots(t *testing.T) {
	t.Parallel()
	for arg, want := range map[string]string{
		"0-99,200": "0-99,200", "200,0-99": "0-99,200", "7,5-9,7,0-5": "0-9", "": "", "1,": "", "9-5": "", "1,16384": "",
	} {
		if set, text := parseSlots([]byte(arg)); set.String() != want || (text == "") != (want != "") {
			t.Errorf("%q: got %q and the error %q, want %q", arg, set.String(), text, want)
		}
	}
}
