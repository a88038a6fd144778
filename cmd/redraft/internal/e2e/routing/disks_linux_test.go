package routing

import (
	"os"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestShortDisks: while the disks are nearly full, writes are refused at every place, and the reads between them are answered.
func TestShortDisks(t *testing.T) { harness.AlwaysSimulated(t, testShortDisks) }

func testShortDisks(t *harness.T) {
	c := &cluster{SpreadCluster: &harness.SpreadCluster{T: t}}
	for i := range 4 {
		n := t.NewNode("node"+strconv.Itoa(i+1), append(nodeFlags(), "--max-log-bytes", "16mb")...)
		if i > 0 {
			n.Args = append(n.Args, "--join", c.Nodes[0].Addr)
		}
		harness.SmallDisk(t, n, diskMB)
		c.Nodes = append(c.Nodes, n.Start().Ready())
	}
	harness.AwaitVoters(t, c.Nodes[0], len(c.Nodes))
	c.everywhere(check{"disk short", diskShort})
}

const (
	diskMB    = 512
	diskCheck = 1500 * time.Millisecond // within this time, each group looks at its disk
)

func diskShort(p place) {
	r := p.newRound()
	once := p.dial()
	once.Run("RAFT ONCE @first INCR @once", "1")
	for range 2 { // the reserve shrinks with the disk
		for _, n := range p.Nodes {
			resizeDisk(n, func(used int64) int64 { return used + n.Figure("persistence", "disk_reserved_bytes")*3/4 })
		}
		time.Sleep(diskCheck)
	}
	p.awaitWrite("MISCONF")
	r.send()
	r.receive()
	once.Run("RAFT ONCE @first INCR @once", "1", "RAFT ONCE @second INCR @once", "MISCONF")
	p.dial().Run("SET @k v", "MISCONF", "DEL @k", "0", "GET @k", "<nil>", "SET @k v", "MISCONF")
	for _, n := range p.Nodes {
		resizeDisk(n, func(int64) int64 { return diskMB << 20 })
	}
	time.Sleep(diskCheck)
	p.awaitWrite("OK")
	r.verify(refusedWith("MISCONF"))
}

// resizeDisk sets the size of a node's disk, which follows from the bytes in use.
func resizeDisk(n *harness.Node, size func(used int64) int64) {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(n.Dir(), &fs); err != nil {
		n.T.Fatal(err)
	}
	option := "size=" + strconv.FormatInt(size(int64(fs.Blocks-fs.Bfree)*int64(os.Getpagesize())), 10)
	if err := syscall.Mount("", n.Dir(), "", syscall.MS_REMOUNT, option); err != nil {
		n.T.Fatal(err)
	}
}
