package limits

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// A limitCase says how to try a row of the page. The limit and its parameter come from there.
type limitCase struct {
	what      string // the first cell of the row
	word      int    // the index of the limit among the words of the parameter's value
	constant  int64  // the limit in the code, if it is exported and not every run reaches it
	elsewhere string // if try is nil: the test that reaches the limit with lowered constants or in simulated time

	// try does something of the given size on new nodes, and returns the error or "".
	try     func(r *run, size int) string
	refusal string // matches the error. LIMIT and SIZE stand for these numbers
	silent  bool   // with a lowered limit, the client is only disconnected
	margin  int    // the distance of both sizes from the limit, if the node does not count exactly as try does
	percent int    // the same as a share of the limit
	unseen  int    // is added to the size beyond the limit, for bytes that do not reach the node

	lowered int      // the limit in the short form; 0 if it has no parameter
	flags   []string // for the nodes
	long    sides    // the sides that the short form leaves out

	peakMiB int // caps the memory of each node at the real limit, in addition to idleMiB
	seconds int // caps the time of a side at the real limit
}

type sides int

const (
	within sides = 1 << iota
	beyond
)

// The caps of every side.
const (
	idleMiB     = 160
	idleSeconds = 2
)

// A run is one side of a case.
type run struct {
	*harness.T
	flags []string
	nodes []*harness.Node
	began time.Time // when the nodes were ready
}

func TestLimits(t *testing.T) { harness.Alone(t, testLimits) }

func testLimits(t *harness.T) {
	t.NeedsRealTime("the memory and the CPU time of processes")
	harness.SkipIfShort(t)
	rows := readPage(t)
	for _, c := range cases {
		if c.try != nil {
			t.Run(c.what, func(t *harness.T) { c.test(t, rows[c.what]) })
		}
	}
}

func (c limitCase) test(t *harness.T, stated row) {
	if redistest.TimeIsLimited() {
		c.long = 0
	} else if c.lowered != 0 {
		c.lower(&stated)
	}
	margin := c.margin + stated.limit/100*c.percent
	if c.long&within == 0 {
		t.Run("within", func(t *harness.T) {
			if got := c.tryCapped(t, stated.limit-margin); got != "" {
				t.Error(got)
			}
		})
	}
	if c.long&beyond == 0 {
		t.Run("beyond", func(t *harness.T) {
			size := stated.limit + margin + c.unseen + 1
			want := strings.NewReplacer("LIMIT", strconv.Itoa(stated.limit)+`\b`, "SIZE", strconv.Itoa(size)+`\b`).Replace(c.refusal)
			if got := c.tryCapped(t, size); !regexp.MustCompile(want).MatchString(got) || !strings.Contains(got, stated.quoted) {
				t.Errorf("got %q, want %s; the page quotes %q", got, want, stated.quoted)
			}
		})
	}
}

// lower changes a case and its row to the short form.
func (c *limitCase) lower(stated *row) {
	value := strconv.Itoa(c.lowered)
	if class := map[int]string{normalHard: "normal", pubsubHard: "pubsub"}[c.word]; class != "" {
		value = class + " " + value + " 0 0"
	}
	c.flags = slices.Concat(c.flags, []string{"--" + stated.parameter, value})
	stated.limit = c.lowered
	c.peakMiB = 0
	c.seconds = 0
	if c.silent {
		c.refusal = cutOff
		stated.quoted = ""
	}
}

// tryCapped calls try, and checks the caps and that the nodes still take writes.
func (c *limitCase) tryCapped(t *harness.T, size int) string {
	r := &run{T: t, flags: c.flags}
	most := time.Duration(idleSeconds+c.seconds) * time.Second
	got := c.try(r, size)
	took := time.Since(r.began).Round(time.Millisecond)
	t.Logf("size %d: %v, %s", size, took, cmp.Or(got, "no error"))
	if redistest.TooSlow(took, most) {
		t.Errorf("it took %v, want at most %v", took, most)
	}
	for _, node := range r.nodes {
		node.MustEventually("SET", "afterwards", "1")
		if runtime.GOOS != "linux" || harness.RaceDetector {
			continue
		}
		peak, cpu := usageOf(node)
		t.Logf("%s: %d MiB, %v of CPU", node.Name, peak, cpu)
		if peak > idleMiB+c.peakMiB || cpu > 2*most { // the garbage collector has CPUs of its own
			t.Errorf("%s: want at most %d MiB and %v", node.Name, idleMiB+c.peakMiB, 2*most)
		}
	}
	return got
}

// usageOf returns the peak of a node's resident memory, and its CPU time.
func usageOf(node *harness.Node) (peakMiB int, cpu time.Duration) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", node.Pid()))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var peakKiB int
	_, peakErr := fmt.Sscan(rest, &peakKiB)
	user, userErr := node.InfoField("used_cpu_user")
	system, systemErr := node.InfoField("used_cpu_sys")
	cpu, cpuErr := time.ParseDuration(user + "s" + system + "s")
	if err := errors.Join(peakErr, userErr, systemErr, cpuErr); err != nil {
		node.T.Fatal(err)
	}
	return peakKiB / kib, cpu.Round(time.Millisecond)
}

// node returns the first node. The first call starts it.
func (r *run) node() *harness.Node {
	if r.nodes == nil {
		r.nodes = []*harness.Node{r.NewNode("node", r.flags...).Start().Ready()}
		r.began = time.Now()
	}
	return r.nodes[0]
}

// dial returns a new client of the first node.
func (r *run) dial() *client { return dial(r.node()) }
