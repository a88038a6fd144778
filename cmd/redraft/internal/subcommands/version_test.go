package subcommands

import (
	"runtime/debug"
	"strings"
	"testing"
)

func TestCommit(t *testing.T) {
	const hash = "0123456789abcdef0123456789abcdef01234567"
	clone := func(modified string) []debug.BuildSetting {
		return []debug.BuildSetting{{Key: "vcs.revision", Value: hash}, {Key: "vcs.modified", Value: modified}}
	}
	for _, test := range []struct {
		version    string
		settings   []debug.BuildSetting
		note, full string
	}{
		{"v0.2.1-0.20270102030405-0123456789ab", clone("false"), ", commit 01234567", hash},
		{"(devel)", clone("true"), ", commit 01234567 with local changes", hash + "-dirty"},
		{"v0.2.1-0.20270102030405-0123456789ab", nil, ", commit 01234567", hash[:12]},
		{"v0.2.0", nil, "", ""},
		{"(devel)", nil, "", ""},
	} {
		c := commitOf(&debug.BuildInfo{Main: debug.Module{Version: test.version}, Settings: test.settings}, true)
		full, err := c.full()
		if c.note() != test.note || full != test.full || (err == nil) != (full != "") {
			t.Errorf("%+v: got %q, and %q with the error %v", test, c.note(), full, err)
		}
	}
	if _, err := commitOf(nil, false).full(); err == nil || !strings.Contains(err.Error(), "git clone") {
		t.Errorf("without build information: %v", err)
	}
}
