package member

import (
	"fmt"
	"io"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

const (
	updateInterval   = time.Second      // the shortest time between two lines about a wait
	reminderInterval = 30 * time.Second // after this time the same line is written again
)

// progress writes lines about what a subcommand does, for a terminal as well as for a log.
type progress struct {
	out  io.Writer
	last string
	at   time.Time
}

// say writes a line, unless it has just written the same line.
func (p *progress) say(line string) {
	if line != p.last || time.Since(p.at) >= reminderInterval {
		p.last = line
		p.at = time.Now()
		_, _ = fmt.Fprintln(p.out, overview.Printable(line)) // the work goes on even if nobody reads the output
	}
}

// update is like say, for a line that may be skipped because a newer one will follow.
func (p *progress) update(line string) {
	if time.Since(p.at) >= updateInterval {
		p.say(line)
	}
}
