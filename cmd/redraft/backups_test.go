package main

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/server/resp/client"
)

func TestBackupFromRedis(t *testing.T) {
	ours, theirs := net.Pipe()
	defer ours.Close()
	d := &download{timeout: time.Hour, client: client.New(ours)}
	go func() { _, _ = io.Copy(io.Discard, theirs) }()
	go func() {
		_, _ = io.WriteString(theirs, "-ERR unknown command 'RAFT', with args beginning with: 'BACKUP'\r\n")
	}()
	if err := d.save("unused"); err == nil || !strings.Contains(err.Error(), "redis-cli --rdb") {
		t.Error(err)
	}
}
