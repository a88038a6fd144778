package network

import (
	"os/exec"
	"runtime"
	"syscall"

	"github.com/redraftdb/redraft/cmd/internal/linux"
)

// thread is a thread of this process that runs only the functions passed to do. Any process that it starts is killed when the thread ends,
// so no child outlives this process.
type thread struct {
	calls chan func()
	id    int // the operating system's thread ID
}

// newThread starts a thread. The caller may move the thread to another namespace, because nothing else ever runs on it.
func newThread() *thread {
	t := &thread{calls: make(chan func())}
	started := make(chan struct{})
	go func() {
		runtime.LockOSThread() // and never unlocked: the thread ends with this goroutine
		t.id = linux.ThreadID()
		close(started)
		for f := range t.calls {
			f()
		}
	}()
	<-started
	return t
}

// do runs f on the thread and returns its error.
func (t *thread) do(f func() error) error {
	result := make(chan error)
	t.calls <- func() { result <- f() }
	return <-result
}

// start starts a command that is killed when the thread ends.
func (t *thread) start(cmd *exec.Cmd) error {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	linux.DieWithThread(cmd.SysProcAttr)
	return t.do(cmd.Start)
}

// close ends the thread.
func (t *thread) close() { close(t.calls) }
