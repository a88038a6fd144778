package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/resp"
)

// Timeouts of the steps of an orderly shutdown.
const (
	clientsTimeout  = 5 * time.Second
	snapshotTimeout = 5 * time.Second // for the snapshot of SHUTDOWN SAVE
	storesTimeout   = 5 * time.Second // after the leadership transfer
)

// shutdownRequest is the cause with which a context is cancelled when the program or a client asks the node to stop.
type shutdownRequest struct {
	why  string
	save bool   // take a snapshot first
	now  bool   // do not wait until another node leads
	kill bool   // stop as if the node had crashed
	join string // restart, and join the cluster of the node with this client address; empty for an ordinary shutdown

	meeting *meeting // like join, but in the same process; nil for none
}

func (r *shutdownRequest) Error() string { return r.why }

// stopWhenSafe stops the node. It first waits for up to shutdown-safe-timeout until that is safe. Any other request to stop, and any fatal
// error, ends the wait.
func (n *Node) stopWhenSafe(why string) {
	defer n.stop(&shutdownRequest{why: why})
	n.mu.Lock()
	in := n.current
	n.mu.Unlock()
	if in == nil {
		return
	}
	timeout := time.Duration(in.options.Config.Int("shutdown-safe-timeout")) * time.Second
	if timeout == 0 {
		return
	}
	defer panics.Catch(in.fail, nil)
	ctx, cancel := context.WithTimeoutCause(in.ctx, timeout, errors.New("shutdown-safe-timeout has passed"))
	defer cancel()
	in.server.AwaitSafeToStop(ctx)
}

// stopError returns the error that ended ctx, or nil after a shutdownRequest that asks for no restart.
func stopError(ctx context.Context) error {
	cause := context.Cause(ctx)
	var request *shutdownRequest
	switch {
	case !errors.As(cause, &request):
		return cause
	case request.meeting != nil:
		return request.meeting
	case request.join != "":
		return joinRestart(request.join)
	}
	return nil
}

// close stops the node's components. The cause of the instance's context says why. An error means that a component may still be running.
func (in *instance) close() error {
	in.end(&shutdownRequest{}) // a start that failed without a fatal error ends like an ordinary shutdown
	cause := context.Cause(in.ctx)
	if request, ok := errors.AsType[*shutdownRequest](cause); ok && request.kill {
		return in.kill(cause)
	}
	serverErr := closeServer(in.log, in.server)
	in.handOver(cause)
	backupsErr := in.backups.close(in.log)
	clusterErr := in.closeCluster(cause)
	in.http.Close() // last, so that /readyz can say that the node is shutting down
	return errors.Join(serverErr, backupsErr, clusterErr)
}

// kill is the variant of close for Node.Kill. Running commands get no time to finish.
func (in *instance) kill(cause error) error {
	in.backups.AbortUploads()
	in.http.Close()
	_ = in.server.Close(in.ctx) // the context has ended, so Close does not wait; closeServer reports any commands that still run
	return errors.Join(in.backups.close(in.log), in.closeCluster(cause), closeServer(in.log, in.server))
}

// closeServer disconnects the clients.
func closeServer(log *slog.Logger, srv *server.Server) error {
	ctx, cancel := context.WithTimeout(context.Background(), clientsTimeout)
	defer cancel()
	if err := srv.Close(ctx); err != nil {
		log.Warn("some commands of clients did not finish in time", "error", err)
		return fmt.Errorf("waiting for the commands of clients: %w", err)
	}
	return nil
}

// closeCluster transfers the leadership within shutdown-timeout, and closes the stores. SHUTDOWN NOW does not wait for the transfer. After
// a fatal error the node can no longer be trusted: it only releases its resources, and the other nodes elect a leader.
func (in *instance) closeCluster(cause error) error {
	if in.node == nil {
		return nil
	}
	request, ok := errors.AsType[*shutdownRequest](cause)
	if !ok || request.kill {
		return in.closeWithin(storesTimeout, func() error { in.node.Abort(); return nil })
	}
	if request.save {
		in.takeSnapshots()
	}
	timeout := time.Duration(in.options.Config.Int("shutdown-timeout")) * time.Second
	if request.now {
		timeout = 0
	}
	ctx, cancel := context.WithTimeout(in.owner.grace, timeout)
	defer cancel()
	return in.closeWithin(timeout+storesTimeout, func() error { return in.node.Close(ctx) })
}

// takeSnapshots takes a snapshot of each group, for SHUTDOWN SAVE.
func (in *instance) takeSnapshots() {
	ctx, cancel := context.WithTimeout(in.owner.grace, snapshotTimeout)
	defer cancel()
	for _, group := range append([]int{0}, in.node.StoredGroups()...) {
		if err := in.node.TakeSnapshot(ctx, group); err != nil {
			in.log.Warn("the snapshot before the shutdown failed; the log has every write", "group", group, "error", err)
		}
	}
}

// closeWithin calls closeStores, and waits for it no longer than timeout, because a disk may hang forever. After the timeout, closeStores
// keeps running in the background.
func (in *instance) closeWithin(timeout time.Duration, closeStores func() error) error {
	closed := make(chan error, 1)
	go panics.Guard(in.fail, panics.Reply(closed, errors.New("an invariant is broken"), closeStores))()
	select {
	case err := <-closed:
		if err != nil {
			in.log.Warn("the node did not close cleanly", "error", err)
		}
		return err
	case <-time.After(timeout):
		in.log.Warn("the node did not close in time")
		return fmt.Errorf("closing the stores: %w", context.DeadlineExceeded)
	}
}

// logShutdown logs why the node is shutting down, if somebody asked it to. Errors are logged separately.
func logShutdown(log *slog.Logger, cause error) {
	if request, ok := errors.AsType[*shutdownRequest](cause); ok {
		log.Info("this node is shutting down", "reason", request.why)
	}
}

// logEnd logs that the node has stopped. It logs the error only if logfile is set. Otherwise the error would appear twice, because the
// program gets it from Wait and prints it.
func logEnd(log *slog.Logger, c *config.Config, err error) {
	switch {
	case err == nil:
		log.Info("ended")
	case c.Get("logfile") == "":
	case isPlanned(err):
		log.Info("this node restarts by itself", "reason", resp.OneLine(err.Error()))
	default:
		log.Error("ended", "error", resp.OneLine(err.Error()))
	}
}
