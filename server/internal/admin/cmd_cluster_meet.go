package admin

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/commandinfo"
	"github.com/redraftdb/redraft/server/internal/credentials"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/session"
)

// busPortOffset is what Redis Cluster adds to the client port to get the cluster bus port.
const busPortOffset = 10000

// clusterMeet joins this node and another node into one cluster; see Cluster.Meet. Unlike Redis, it replies only after the join.
func (cl *Cluster) clusterMeet(caller session.Caller, args [][]byte, out reply.Sink) {
	addr, clusterAddr, problem := parseMeet(args, cl.Node.Machine.Dialect())
	if problem == "" && cl.Meet == nil {
		problem = errs.ChangeJoin
	}
	var leave func()
	if problem == "" {
		problem = await(caller, 2*changeTimeout, func(ctx context.Context) (err error) {
			leave, err = cl.Meet(credentials.NewContext(ctx, caller.Login()), addr, clusterAddr)
			if err != nil {
				return errors.New("ERR cannot meet " + addr + ": " + errs.OneLine(err.Error()))
			}
			return nil
		})
	}
	if problem == "" && leave != nil {
		caller.HandOver()
		leave()
	}
	okOrError(out, problem)
}

// parseMeet returns the other node's client address and cluster address, or an error text.
func parseMeet(args [][]byte, d *fsm.Dialect) (addr, clusterAddr, problem string) {
	if len(args) > 5 {
		return "", "", errs.SubcommandArgs("CLUSTER", args[1])
	}
	quote := func(word []byte) string { return commandinfo.CText(word, commandinfo.QuotedBytes) }
	port, ok := fsm.ParseInt(args[3])
	if !ok {
		return "", "", fmt.Sprintf(d.Cluster.InvalidPort, "base", quote(args[3]))
	}
	bus := port + busPortOffset
	if len(args) == 5 {
		bus, ok = fsm.ParseInt(args[4])
		if !ok {
			return "", "", fmt.Sprintf(d.Cluster.InvalidPort, "bus", quote(args[4]))
		}
	}
	host := string(args[2])
	isName := host != "" && len(host) <= 255 && !strings.ContainsFunc(host, func(r rune) bool { return r <= ' ' || r == ',' })
	if !isName || min(port, bus) <= 0 || max(port, bus) > 65535 {
		return "", "", "ERR Invalid node address specified: " + quote(args[2]) + ":" + quote(args[3])
	}
	return net.JoinHostPort(host, strconv.FormatInt(port, 10)), net.JoinHostPort(host, strconv.FormatInt(bus, 10)), ""
}
