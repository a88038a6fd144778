package admin

import (
	"math"
	"math/rand/v2"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/session"
)

// Lolwut implements LOLWUT.
type Lolwut struct {
	Node    *core.Node
	Version string // redraft's version
}

// Commands declares LOLWUT.
func (lw *Lolwut) Commands() []*command.Spec {
	return []*command.Spec{
		{Name: "lolwut", Usage: "[VERSION version:integer]", Summary: "Show a picture of a raft, and the version", Since: "5.0.0",
			Group: "server", Flags: command.ReadOnly | command.Fast, Handler: session.Handler(lw.lolwutCommand),
			Differs: "The picture is redraft's own."},
	}
}

const (
	seaWidth, seaHeight = 64, 10
	seaLimit            = 512 // limit on the width and the height that a client may choose
)

// lolwutCommand draws a picture of a raft, which has as many logs as the cluster has nodes. The arguments after the VERSION option, if any,
// are the picture's width and height.
func (lw *Lolwut) lolwutCommand(_ session.Caller, args [][]byte, out reply.Sink) {
	version, rest := int64(7), args[1:]
	if len(rest) >= 2 && command.IsWord(rest[0], "VERSION") {
		n, ok := fsm.ParseInt(rest[1])
		if !ok {
			out.Error(errs.NotInteger)
			return
		}
		version, rest = n, rest[2:]
	}
	size := [2]int64{seaWidth, seaHeight}
	for i := range min(2, len(rest)) {
		n, ok := fsm.ParseInt(rest[i])
		if !ok {
			out.Error(errs.NotInteger)
			return
		}
		size[i] = max(1, min(n, seaLimit))
	}
	logs := 1
	if c := lw.Node.Cluster(); c != nil {
		logs = max(1, len(c.Members(core.RootGroup)))
	}
	sea := drawSea(int(size[0]), int(size[1]), logs, version, rand.Float64())
	out.Verbatim("txt", sea+"\nredraft ver. "+lw.Version+", Redis ver. "+lw.Node.Machine.Dialect().Release+"\n")
}

// drawSea draws waves with a raft on them. position places the raft horizontally, from 0 to 1. The height of the waves depends on the
// version.
func drawSea(width, height, logs int, version int64, position float64) string {
	rows := make([][]byte, height)
	for y := range rows {
		rows[y] = []byte(strings.Repeat(" ", width))
	}
	calm := 1 + float64(max(0, min(version, 20)))/4
	level := func(x int) int {
		swell := math.Sin(float64(x)/5+position*6) + math.Sin(float64(x)/11-position*9)/2
		return max(0, min(height-1, height/2+int(math.Round(swell*float64(height)/4/calm))))
	}
	for x := range width {
		for y := level(x); y < height; y++ {
			rows[y][x] = "~-. "[min(3, (y-level(x)+x%2)/2)]
		}
	}
	raft := strings.Repeat("(=)", min(logs, max(1, width/3)))
	left := int(position * float64(max(0, width-len(raft))))
	top := level(min(width-1, left+len(raft)/2))
	put := func(y, x int, text string) {
		for i := range len(text) {
			if y >= 0 && y < height && x+i < width {
				rows[y][x+i] = text[i]
			}
		}
	}
	put(top, left, raft)
	put(top-1, left+len(raft)/2, "|\\")
	put(top-2, left+len(raft)/2, "|>")
	var b strings.Builder
	for _, row := range rows {
		b.WriteString(strings.TrimRight(string(row), " ") + "\n")
	}
	return b.String()
}
