package health

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/server/internal/certs"
	"github.com/redraftdb/redraft/server/internal/core"
)

// AskCertificates is a request for server.Server.HandleAsk. The answer is the result of CertificateProblem.
const AskCertificates = 'T'

// CertificateProblem returns why the certificates that this node has loaded do not work for new connections, or an empty string.
func (ch *Checker) CertificateProblem() string {
	store, now := ch.Node.Settings.TLS, time.Now()
	for _, e := range store.Expiries() {
		if e.Stage(now) == certs.Expired {
			return "a certificate in " + e.Parameter + " has expired"
		}
	}
	return store.Defect(now)
}

// checkCertificates returns an error if a certificate has expired or is invalid on this node or, with tls-cluster, on any member. The open
// connections still work, but this node could not open them again after a restart. It also returns an error if the automatic reload rejects
// this node's files, because a restart would read them.
//
// It skips members that do not answer: a node on an earlier version does not support the request, and the majority check covers a node that
// is down.
func (ch *Checker) checkCertificates(ctx context.Context) error {
	if problem := ch.CertificateProblem(); problem != "" {
		return certificateError{"this node", problem}
	}
	if problem := ch.Node.Settings.TLS.ReloadError(); problem != "" {
		return reloadError(problem)
	}
	if !ch.Node.Config.Bool("tls-cluster") {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, core.StateTimeout)
	defer cancel()
	c := ch.Node.Cluster()
	members := c.Members(core.RootGroup)
	failures := make([]error, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		if m.ID == ch.Node.ID {
			continue
		}
		asking.Go(panics.Guard(ch.Node.Fatal, func() {
			answer, err := c.Ask(ctx, core.RootGroup, m.ID, []byte{AskCertificates})
			if err == nil && len(answer) > 0 {
				failures[i] = certificateError{cmp.Or(ch.Node.ClientAddr(m.ID), m.Addr), string(answer)}
			}
		}))
	}
	asking.Wait()
	return cmp.Or(failures...)
}

// certificateError says why a node cannot use a certificate.
type certificateError struct{ node, problem string }

func (e certificateError) Error() string {
	return fmt.Sprintf("%s has an unusable TLS certificate (%s): renew and reload it", e.node, e.problem)
}

// Summary returns the text for clients that have not authenticated.
func (certificateError) Summary() string {
	return "a TLS certificate has expired or is invalid: renew and reload it"
}

// reloadError says why this node's TLS files cannot be reloaded.
type reloadError string

func (e reloadError) Error() string {
	return fmt.Sprintf("this node cannot reload its TLS files (%s): fix them", string(e))
}

// Summary returns the text for clients that have not authenticated.
func (reloadError) Summary() string { return "this node cannot reload its TLS files: fix them" }
