package overview

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/redraftdb/redraft/server/resp/client"
)

// detailsTimeout is how long Fetch waits for the client ports of other nodes. RAFT READY alone takes a second while there is no leader.
const detailsTimeout = 2 * time.Second

// Connect opens a connection to the client port at addr, and logs in. The caller closes it.
type Connect func(ctx context.Context, addr string) (*client.Conn, error)

// Fetch asks the node at addr for the state of its cluster. Unlike Parse, it also works if that node runs an older version, and it gets the
// details of such nodes from their client ports. It may call connect from several goroutines at once.
func Fetch(ctx context.Context, connect Connect, addr string) (Cluster, error) {
	var f *facts
	err := connect.use(ctx, addr, func(conn *client.Conn) error {
		reply, err := conn.Do("INFO", "overview")
		info, _ := reply.(string)
		f = parseFacts(info)
		if err == nil && len(f.nodes) == 0 {
			f, err = readEarlierFacts(conn)
		}
		return err
	})
	if err != nil {
		return Cluster{}, err
	}
	if self := f.self(); self != nil {
		self["addr"] = cmp.Or(self["addr"], Printable(addr))
	}
	addDetails(ctx, f, connect, addr)
	return f.judge(), nil
}

// use calls work with a connection to addr. Commands on that connection fail once ctx ends.
func (connect Connect) use(ctx context.Context, addr string, work func(*client.Conn) error) error {
	conn, err := connect(ctx, addr)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // all replies have been read
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })
	defer stop()
	return work(conn)
}

// addDetails fetches the details of nodes that are up, but have not reported their details for INFO overview. selfAddr is the address that
// Fetch was given.
func addDetails(ctx context.Context, f *facts, connect Connect, selfAddr string) {
	ctx, cancel := context.WithTimeout(ctx, detailsTimeout)
	defer cancel()
	var asking sync.WaitGroup
	copies := make([]records, len(f.nodes))
	for i, node := range f.nodes {
		addr := node["addr"]
		if node.is("self") {
			addr = selfAddr
		}
		if addr == "" || !node.is("up") || node.is("detailed") {
			continue
		}
		asking.Go(func() {
			// Ignore the error: the node's record then keeps the facts that the asked node collected over the cluster port.
			_ = connect.use(ctx, addr, func(conn *client.Conn) (err error) {
				copies[i], err = readDetails(conn, node)
				return err
			})
		})
	}
	asking.Wait()
	for _, list := range copies {
		f.copies = append(f.copies, list...)
	}
}
