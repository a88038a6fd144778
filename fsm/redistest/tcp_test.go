package redistest

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// redis-server listens before it reads its ACL file. Here that file is a pipe, so the server waits until the test opens it.
func TestStartTCPWaitsForStartup(t *testing.T) {
	t.Parallel()
	lookPath(t)
	pipe := filepath.Join(t.TempDir(), "users.acl")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	var released atomic.Bool
	release := time.AfterFunc(500*time.Millisecond, func() {
		released.Store(true)
		_ = os.WriteFile(pipe, nil, 0o600) // StartTCP fails if the server gets no further
	})
	defer release.Stop()
	StartTCP(t, "--aclfile", pipe)
	if !released.Load() {
		t.Error("StartTCP has returned before the server had read its ACL file")
	}
}
