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

// AskExpired is the request for server.Server.HandleAsk that calls ExpiredCertificate.
const AskExpired = 'T'

// ExpiredCertificate returns the name of a parameter whose certificate has expired at this node, or an empty string.
func (ch *Checker) ExpiredCertificate() string {
	for _, e := range ch.Node.Settings.TLS.Expiries() {
		if e.Stage(time.Now()) == certs.Expired {
			return e.Parameter
		}
	}
	return ""
}

// checkCertificates returns an error if a certificate has expired at this node or, with tls-cluster, at any member. The open connections
// still work, but this node could not open them again after a restart.
//
// It skips members that do not answer: an earlier version cannot tell, and a node that is down is left to the check of the majorities.
func (ch *Checker) checkCertificates(ctx context.Context) error {
	if parameter := ch.ExpiredCertificate(); parameter != "" {
		return expiredError{"this node", parameter}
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
			parameter, err := c.Ask(ctx, core.RootGroup, m.ID, []byte{AskExpired})
			if err == nil && len(parameter) > 0 {
				failures[i] = expiredError{cmp.Or(ch.Node.ClientAddr(m.ID), m.Addr), string(parameter)}
			}
		}))
	}
	asking.Wait()
	return cmp.Or(failures...)
}

// expiredError says that the certificate in a parameter of a node has expired.
type expiredError struct{ node, parameter string }

func (e expiredError) Error() string {
	return fmt.Sprintf("a certificate in %s of %s has expired: renew and reload it", e.parameter, e.node)
}

// Summary returns the text for clients that have not authenticated.
func (expiredError) Summary() string { return "a TLS certificate has expired: renew and reload it" }
