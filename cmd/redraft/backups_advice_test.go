package main

import (
	"bufio"
	"io"
	"net"
	"strings"
	"testing"
	"time"
)

func TestBackupFromRedis(t *testing.T) {
	ours, theirs := net.Pipe()
	d := &download{user: "default", timeout: time.Hour}
	d.client = &client{ours, bufio.NewReader(strings.NewReader("-ERR unknown command 'RAFT', with args beginning with: 'BACKUP'\r\n"))}
	defer d.client.close()
	go func() { _, _ = io.Copy(io.Discard, theirs) }()
	if err := d.save("unused"); err == nil || !strings.Contains(err.Error(), "redis-cli --rdb") {
		t.Error(err)
	}
}

// TestAdviceAboutJoiningRedis: whoever starts a node with replicaof and the address of Redis wants to migrate.
func TestAdviceAboutJoiningRedis(t *testing.T) {
	if advice := joinAdvice(replyError("ERR unknown command 'RAFT'")); !strings.Contains(advice, "send the command REPLICAOF") {
		t.Error(advice)
	}
}
