package joining

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"

	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/node/internal/setup"
	"github.com/redraftdb/redraft/server/resp/client"
)

// setupAdvice says what the operator should change, on this node or on target, after joining has failed with err. It returns "" if there is
// no advice.
func setupAdvice(o *setup.Options, target string, err error) string {
	const bindAdvice = "the first address in its `bind` must be one that this machine can reach, such as 0.0.0.0"
	var refusal client.Error
	clientAdvice := joinAdvice(err)
	wrongProtocol := errors.Is(err, syscall.ECONNRESET) || errors.Is(err, io.EOF) || errors.Is(err, client.ErrProtocol)
	switch {
	case err == nil:
		return ""
	case errors.Is(err, ErrOwnAddress):
		return "the first node of a cluster must be started without replicaof and --join"
	case isNotRedraft(err):
		return clientAdvice
	case setup.IsRemote(target) && setup.OnLoopback(o.Addresses.Advertise):
		return "other machines cannot reach this node: " + o.HowToSet("bind", "0.0.0.0")
	case errors.Is(err, link.ErrSecret):
		return o.HowToSet("cluster-secret", "SECRET") + ", with the secret of that node, or restart that node with the secret of this one"
	case errors.Is(err, ErrNoClusterYet):
		return "if all nodes wait for each other, start the first one without replicaof and --join, or all of them with bootstrap-expect"
	case !errors.As(err, &refusal) && wrongProtocol:
		return "check that the address has the port for clients, and not the cluster port; a TLS port needs tls-replication"
	case errors.Is(err, errLoopbackMember):
		return bindAdvice
	case clientAdvice != "" && !setup.OnLoopback(target):
		return fmt.Sprintf("%s, and a firewall must admit its port plus %d. Otherwise, %s", bindAdvice, config.ClusterPortOffset, clientAdvice)
	case errors.Is(err, syscall.ECONNREFUSED) && !errors.As(err, &refusal) && !setup.OnLoopback(target):
		return "that node does not run, or listens only on a loopback address: " +
			"start it with the lines `bind 0.0.0.0` and `cluster-secret SECRET` in its file"
	default:
		return clientAdvice
	}
}

// joinAdvice says what to do about an error reply from another node's client port. It returns "" if err is not such a reply, or if trying
// again may help.
func joinAdvice(err error) string {
	const portAdvice = "; or, if that node has another --raft-port, start this one with the same"
	var refusal client.Error
	if !errors.As(err, &refusal) {
		return ""
	}
	code, _, _ := strings.Cut(string(refusal), " ")
	switch code {
	case "NOAUTH":
		return "give the cluster's password with --masterauth" + portAdvice
	case "WRONGPASS":
		return "give the cluster's present password with --masterauth" + portAdvice
	case "DENIED":
		return "that node is in protected mode; give its cluster a password with CONFIG SET requirepass" + portAdvice
	case "ERR":
		if isNotRedraft(err) {
			return "this is not a redraft node; --join and replicaof need the client address of one. To migrate from Redis or Valkey, " +
				"start without them, and send the command REPLICAOF (docs/migration.md)"
		}
	}
	return ""
}

// isNotRedraft reports whether err is the reply of a server that does not know the RAFT command, such as Redis.
func isNotRedraft(err error) bool {
	var refusal client.Error
	return errors.As(err, &refusal) && strings.HasPrefix(string(refusal), "ERR unknown command")
}
