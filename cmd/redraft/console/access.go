package console

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/console/internal/edit"
	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

// A failure is the reason why a request gets no page: an HTTP status, and an explanation for the viewer.
type failure struct {
	status int
	text   string
}

func (f failure) Error() string { return f.text }

// failureOf converts an error to a failure.
func failureOf(err error) failure {
	var f failure
	switch {
	case errors.As(err, &f):
		return f
	case errors.As(err, new(edit.Rejection)):
		return failure{http.StatusConflict, err.Error()}
	case observe.Refused(err, "ERR") && !strings.Contains(err.Error(), "max number of clients"):
		return failure{http.StatusBadRequest, err.Error()}
	case observe.NeedsLogin(err):
		return failure{http.StatusUnauthorized, "Log in with the same user and password as a client. For requirepass, the user is default."}
	case observe.Refused(err, "DENIED"):
		return failure{http.StatusForbidden, "The node is in protected mode: it has no password, so it only accepts local connections. Set " +
			"requirepass."}
	case observe.Refused(err, "NOPERM"):
		return failure{http.StatusForbidden, err.Error()}
	case errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed):
		return failure{http.StatusServiceUnavailable, "The node closed the connection."}
	}
	return failure{http.StatusServiceUnavailable, "The node cannot answer right now: " + err.Error()}
}

func loginOf(r *http.Request) observe.Login {
	user, password, _ := r.BasicAuth()
	return observe.Login{User: user, Password: password}
}

// addresses returns the two ends of a request's connection. An address that is not known is the zero value, which is not a loopback
// address.
func addresses(r *http.Request) (client, server *net.TCPAddr) {
	remote, _ := netip.ParseAddrPort(r.RemoteAddr)
	server, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	if !ok {
		server = &net.TCPAddr{}
	}
	return net.TCPAddrFromAddrPort(remote), server
}

// admit returns a failure if the console must not answer a request, regardless of its password. The node checks the password.
func (c *console) admit(r *http.Request) error {
	mode := c.Mode()
	_, server := addresses(r)
	refuse := func(text string) error { return failure{http.StatusForbidden, text} }
	switch {
	case mode == "no":
		return refuse("The console is off. CONFIG SET http-console auto enables it for local connections.")
	case mode != "yes" && !server.IP.IsLoopback():
		return refuse("The console is off at this address. Use a loopback address, or set http-console yes.")
	case c.origins.Check(r) != nil || isFromOtherSite(r):
		return refuse("Other sites may only link to the console.")
	case !c.HasNoPassword(loginOf(r).Name()):
		return nil
	case !isFixedHost(r.Host):
		return refuse("Without a password, the URL must use localhost or an IP address. Change the URL, or set requirepass.")
	case mode != "yes" && !c.HasPlainPort():
		return refuse("This node only accepts clients over TLS or its Unix socket, but the console would let in anyone on this machine. Log " +
			"in as a user with a password, or set http-console yes.")
	}
	return nil
}

// isFromOtherSite reports whether a page of another origin has made the request, other than by a link. Browsers send the viewer's password
// with such requests. Unlike http.CrossOriginProtection, this check also covers GET.
func isFromOtherSite(r *http.Request) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	if site == "" { // browsers send this header only to loopback addresses and over HTTPS, so fall back to Origin
		_, origin, _ := strings.Cut(r.Header.Get("Origin"), "://")
		return r.Header.Get("Origin") != "" && origin != r.Host
	}
	link := r.Method == http.MethodGet && r.Header.Get("Sec-Fetch-Dest") == "document"
	return site != "same-origin" && site != "none" && !link
}

// isFixedHost reports whether the meaning of a Host header does not depend on DNS. An attacker can make a browser load a script from a host
// name, then point that name at this node, and so read the console (DNS rebinding).
func isFixedHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil || strings.EqualFold(host, "localhost")
}

// connect logs in to the node as the viewer. The connection is closed when the request ends.
func connect(r *http.Request, dial func(ctx context.Context, client, server net.Addr) (net.Conn, error)) (*observe.Conn, error) {
	client, server := addresses(r)
	conn, err := dial(r.Context(), client, server)
	if err != nil {
		return nil, err
	}
	return observe.Open(r.Context(), conn, "redraft-console", loginOf(r))
}

// A limit bounds how many requests of one kind are served at a time.
type limit chan struct{}

// enter counts a request until leave is called. If the limit has been reached, it returns a failure with the given message instead.
func (l limit) enter(message string) error {
	select {
	case l <- struct{}{}:
		return nil
	default:
		return failure{http.StatusServiceUnavailable, message}
	}
}

func (l limit) leave() { <-l }
