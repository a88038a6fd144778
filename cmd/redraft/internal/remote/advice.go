package remote

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/redraftdb/redraft/server/resp/client"
)

// clusterPortOffset is how far a node's cluster port is above its client port, unless raft-port says otherwise.
const clusterPortOffset = 10000

// httpPrefix begins every response of an HTTP server.
const httpPrefix = "HTTP/"

// A firstContact explains why the address on the command line does not work. Until a node has answered there, a failure probably means a
// wrong port or a missing flag. Later it means that the node has failed, so the error stays as it is. Any goroutine may use a firstContact.
//
// All advice comes from the connection that the subcommand opens anyway. No other port is tried.
type firstContact struct {
	addr      string
	isDefault bool // the command line has no address
	secure    bool
	hasCert   bool // the command line has a client certificate

	answered atomic.Bool
}

// An advisedError says what the user should do about its cause.
type advisedError struct {
	text  string
	cause error // nil for a hang-up, because callers that recognise io.EOF would replace the advice with their own text
}

func (e *advisedError) Error() string { return e.text }

func (e *advisedError) Unwrap() error { return e.cause }

func advised(cause error, format string, args ...any) error {
	return &advisedError{fmt.Sprintf(format, args...), cause}
}

// explain adds advice to an error from dialing, from the TLS handshake or from the first request. It returns other errors unchanged.
func (f *firstContact) explain(err error) error {
	plaintext, isPlaintext := errors.AsType[tls.RecordHeaderError](err)
	_, unknownCA := errors.AsType[x509.UnknownAuthorityError](err)
	_, wrongName := errors.AsType[x509.HostnameError](err)
	switch {
	case err == nil || f.answered.Load():
		return err
	case errors.Is(err, syscall.ECONNREFUSED) && f.isDefault:
		return advised(err, "%v; name a node with -h and -p. For the nodes of `make cluster` or `redraft dev`, add -p 7001", err)
	case errors.Is(err, syscall.ECONNREFUSED):
		return advised(err, "%v; check that the node is running, and that it listens on this address and port", err)
	case isHangUp(err):
		return advised(nil, "%s has closed the connection; %s", f.addr, hangUpAdvice(f.addr, f.secure))
	case isPlaintext && string(plaintext.RecordHeader[:]) == httpPrefix:
		return f.httpError(false)
	case isPlaintext:
		return advised(err, "%s does not use TLS; leave out --tls, or use the node's tls-port", f.addr)
	case unknownCA:
		return advised(err, "%v; name the CA that signed the node's certificate with --cacert", err)
	case wrongName:
		return advised(err, "%v; give a name from the node's certificate with -h or --sni", err)
	case rejectsCertificate(err) && f.hasCert:
		return advised(err, "%v; the node does not accept the certificate in --cert. It must be valid, and signed by a CA in the "+
			"node's tls-ca-cert-file", err)
	case rejectsCertificate(err):
		return advised(err, "%v; if the node asks for a client certificate, as it does by default, add --cert and --key", err)
	}
	return err
}

// explainDial is like explain, for an error from dialing or from the TLS handshake. A port without TLS takes the beginning of a handshake
// for an incomplete command, and waits for the rest.
func (f *firstContact) explainDial(err error) error {
	if f.secure && isTimeout(err) && !f.answered.Load() {
		return advised(err, "%s does not answer in time; if that is not its tls-port, leave out --tls. Otherwise ask another node", f.addr)
	}
	return f.explain(err)
}

// httpError returns the error for an HTTP response. secure says whether the response came over TLS.
func (f *firstContact) httpError(secure bool) error {
	scheme := "http"
	if secure {
		scheme = "https"
	}
	return advised(client.ErrProtocol, "%s is an HTTP port; open %s://%[1]s/ in a browser, or use the node's client port, as "+
		"redis-cli does", f.addr, scheme)
}

// hangUpAdvice lists the reasons for which a node closes a connection without a reply. The client cannot tell them apart.
func hangUpAdvice(addr string, secure bool) string {
	advice := "if that is its tls-port, add --tls"
	if secure {
		advice = "check that this is its tls-port, and whether it needs --cert and --key"
	}
	_, portText, _ := net.SplitHostPort(addr)
	port, _ := strconv.Atoi(portText) // 0 for a Unix socket
	if port > clusterPortOffset {
		advice += fmt.Sprintf(". If it is the cluster port, use its client port, probably %d", port-clusterPortOffset)
	}
	return advice
}

func isHangUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

func isTimeout(err error) bool {
	return errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded)
}

// rejectsCertificate reports whether err is a TLS alert with which a server rejects a client's certificate, or the lack of a certificate.
// Package tls does not export the type of its alerts. TLS 1.2 has no alert of its own for a missing certificate.
func rejectsCertificate(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	if !ok || op.Op != "remote error" {
		return false
	}
	alert := op.Err.Error()
	return strings.Contains(alert, "certificate") || strings.Contains(alert, "handshake failure")
}

// A firstConn is a connection to the address of a firstContact. It explains the errors that come before the first reply.
type firstConn struct {
	net.Conn
	contact *firstContact
}

func (c firstConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	return n, c.contact.explain(err)
}

func (c firstConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	switch {
	case n == 0:
		return 0, c.contact.explain(err)
	case !c.contact.answered.Load() && bytes.HasPrefix(p[:n], []byte(httpPrefix)):
		return 0, c.contact.httpError(c.contact.secure)
	}
	c.contact.answered.Store(true)
	return n, err
}

// Advise extends a NOAUTH error with a hint on how to supply a password. It returns other errors unchanged.
func Advise(err error) error {
	if hasPrefix(err, "NOAUTH") {
		return fmt.Errorf("%w Give the password with --pass, or in %s", err, PasswordVariable)
	}
	return err
}

// Explain is like Advise, but for an error from the first request to s. If the server hangs up or does not answer, Explain also names the
// likely mistake. That message omits the local port, so it is the same for each attempt.
func (s Server) Explain(err error) error {
	_, hasAdvice := errors.AsType[*advisedError](err)
	switch {
	case hasAdvice:
		return err
	case isHangUp(err):
		return fmt.Errorf("%s has closed the connection; %s", s.Addr, hangUpAdvice(s.Addr, s.Secure()))
	case isTimeout(err):
		return fmt.Errorf("%s does not answer in time; ask another node", s.Addr)
	}
	return Advise(err)
}
