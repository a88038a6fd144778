package server

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
)

// This file shuts a Server down, either through Close or after a panic.
//
// Every goroutine that runs the server's code defers panics.Catch with core.Node.Fatal. After a panic nothing in the server can be trusted.
// So its clients are disconnected before any code that waits for the panicking goroutine can continue. That way no client gets a reply
// built from a partial result.

// abortWait is how long Close waits for goroutines after it has cancelled everything that they wait for. They need that long only if they
// are stuck, for example on a lock that a panic left locked.
const abortWait = 2 * time.Second

// shutdown is the state of Close.
type shutdown struct {
	begin sync.Once
	abort context.CancelFunc // ends core.Node.Grace
	ended chan struct{}      // closed when all goroutines have ended
}

// prepareShutdown creates the contexts of a new server, and arranges for halt to run before Options.Fatal.
func (s *Server) prepareShutdown() {
	s.node.Ctx, s.cancel = context.WithCancel(context.Background())
	s.node.Grace, s.shutdown.abort = context.WithCancel(context.Background())
	s.shutdown.ended = make(chan struct{})
	if fatal := s.options.Fatal; fatal != nil {
		var firstPanic sync.Once
		s.node.SetFatal(func(err error) {
			firstPanic.Do(func() {
				s.halt()
				fatal(err)
			})
		})
	}
}

// halt stops serving after a panic. It needs none of the locks that the panic may have left locked.
func (s *Server) halt() {
	s.node.Stopping.Store(true)
	s.listeners.Close()
	s.sentinel.close()
	s.sessions.Halt()
	s.relayHost.Disconnect()
	s.shutdown.abort()
	s.cancel()
}

// Close closes the listeners, ends all sessions, and waits for all goroutines. Commands that are being executed have a second to finish,
// so that their clients get the replies; see closeClients.
//
// If ctx ends first, or has already ended, Close disconnects the clients immediately, and returns the error of ctx. It still waits for the
// goroutines, but for two seconds at most. That limit also holds after a panic.
func (s *Server) Close(ctx context.Context) error {
	if ctx.Err() != nil {
		s.shutdown.abort()
	}
	s.shutdown.begin.Do(func() { go s.shutDown() })
	select {
	case <-s.shutdown.ended:
		return nil
	case <-s.node.Grace.Done():
	case <-ctx.Done():
		s.shutdown.abort()
	}
	select {
	case <-s.shutdown.ended:
		return ctx.Err()
	case <-time.After(abortWait):
		return cmp.Or(ctx.Err(), errors.New("some goroutines of the server have not ended"))
	}
}

// shutDown does the work of Close.
func (s *Server) shutDown() {
	defer panics.Catch(s.node.Fatal, nil)
	s.listeners.Close()
	s.sentinel.close()
	s.closeClients()
	s.relayHost.Drain(s.node.Grace)
	s.cancel()
	s.sessions.Disconnect()
	s.relayHost.Disconnect()
	s.listeners.Wait()
	s.sessions.Wait()
	s.relayHost.Wait()
	s.router.Close()
	s.loop.Close()
	s.replicaFeed.Hub.Wait()
	s.node.Wait()
	close(s.shutdown.ended)
}
