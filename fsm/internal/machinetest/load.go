package machinetest

import (
	"bytes"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/snapshot"
)

// LoadTime is the default time of LoadFile, in ms since the epoch. It is before the clock of a new Log.
const LoadTime = 1_600_000_000_000

// LoadFile returns a Log whose initial state is built by loading an RDB file and then running the commands.
func LoadFile(t *testing.T, o fsm.LoadOptions, file []byte, commands ...string) (*Log, fsm.LoadSummary, error) {
	t.Helper()
	l := NewLog(t)
	if o.Now == 0 {
		o.Now = LoadTime
	}
	l.Index, l.Stamp = 1, o.Now
	loader, err := l.M.NewLoader(o)
	if err != nil {
		t.Fatal(err)
	}
	_, err = loader.ReadRDB(bytes.NewReader(file))
	var stream fsm.ForeignStream
	for i := 0; err == nil && i < len(commands); i++ {
		err = loader.Run(&stream, Args(strings.Fields(commands[i])))
	}
	if err != nil {
		if index, _ := l.M.Applied(); index != 0 || l.State().Keys() != 0 {
			t.Errorf("the machine has changed, although the loading has failed: %v", err)
		}
		return l, fsm.LoadSummary{}, err
	}
	s, err := loader.Finish()
	l.Check()
	return l, s, err
}

// FileOfRedis returns an RDB file as another server would produce it. The function write supplies its contents.
func FileOfRedis(t *testing.T, write func(out *snapshot.Writer)) []byte {
	var b bytes.Buffer
	out := snapshot.NewWriter(&b)
	out.Header()
	write(out)
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}
