package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/transfer"
	"github.com/redraftdb/redraft/server/identity/authority"
)

func parse(t *testing.T, line string) *Flags {
	t.Helper()
	set := pflag.NewFlagSet("test", pflag.ContinueOnError)
	f := AddFlags(&cli.Env{Getenv: os.Getenv}, set)
	f.AddAddress("to", "127.0.0.1:6379")
	if err := set.Parse(strings.Fields(line)); err != nil {
		t.Fatal(err)
	}
	if set.NArg() > 0 && !f.host.SetArgument(set.Arg(0)) {
		t.Fatalf("the argument in %q is rejected", line)
	}
	return f
}

func TestMalformedAddresses(t *testing.T) {
	for text, want := range map[string]string{"h:": "from 1 to 65535", "h:0": "from 1 to 65535", "h:65536": "from 1 to 65535",
		"user:sesame": "from 1 to 65535", ":7": "want a host", "::1:70001": "in brackets", "[::1:7]:": "from 1 to 65535",
		"redis://:sesame@h:7": "-u takes a URL"} {
		var h hostValue
		err := h.Set(text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "sesame") || h.SetArgument(text) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

// TestAdviceEndsWithFirstReply: once the node has answered, its address is right, so callers must get the errors themselves.
func TestAdviceEndsWithFirstReply(t *testing.T) {
	near, far := net.Pipe()
	go func() {
		_, _ = io.WriteString(far, "+OK\r\n")
		_, _ = io.WriteString(far, httpPrefix)
		far.Close()
	}()
	got, err := io.ReadAll(firstConn{near, &firstContact{addr: "h:7"}})
	if string(got) != "+OK\r\n"+httpPrefix || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestAdviceForHTTPSPort(t *testing.T) {
	near, far := net.Pipe()
	go func() { _, _ = io.WriteString(far, httpPrefix) }()
	_, err := io.ReadAll(firstConn{near, &firstContact{addr: "h:7", secure: true}})
	if err == nil || !strings.Contains(err.Error(), "open https://h:7/") {
		t.Errorf("got %v", err)
	}
}

func TestMalformedCAWarning(t *testing.T) {
	bundle := authority.New(t).File
	intact, err := os.ReadFile(bundle)
	if err != nil {
		t.Fatal(err)
	}
	for extra, want := range map[string]int{"": 0, "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n": 1} {
		if err := os.WriteFile(bundle, append(intact, extra...), 0o600); err != nil {
			t.Fatal(err)
		}
		var warnings strings.Builder
		f := parse(t, "--tls --cacert "+bundle)
		f.env.Stderr = &warnings
		for range 2 {
			if _, err := f.Server(); err != nil {
				t.Fatal(err)
			}
		}
		if strings.Count(warnings.String(), bundle) != want {
			t.Errorf("with %q: want %d warnings, got %q", extra, want, warnings.String())
		}
	}
}

func TestServer(t *testing.T) {
	t.Setenv(PasswordVariable, "env")
	for line, want := range map[string]string{
		"":                                ":env@127.0.0.1:6379 false",
		"-h ::1 -p 7 --user u -a p --tls": "u:p@[::1]:7 true",
		"-s /socket":                      ":env@/socket false",
		"-u rediss://u:p%40@h:7":          "u:p@@h:7 true",
		"-u redis://p@h":                  ":p@h:6379 false",
		"-u redis://u@h -a p":             "u:p@h:6379 false",
		"-u redis://u:@h":                 "u:env@h:6379 false",
		"-h h:7":                          ":env@h:7 false",
		"-h h:7 -p 7":                     ":env@h:7 false",
		"-h [::1]:7":                      ":env@[::1]:7 false",
		"-h [::1] -p 7":                   ":env@[::1]:7 false",
		"-h fe80::1%lo":                   ":env@[fe80::1%lo]:6379 false",
		"h:7":                             ":env@h:7 false",
		"[::1]:7":                         ":env@[::1]:7 false",
		"--to h:7":                        ":env@h:7 false",
		"--to redis://u:p@h -a other":     "u:p@h:6379 false",

		"-u redis://:sesame@h -p 7":       "--uri and --port both name the server",
		"--to h:7 -s /socket":             "--to and --socket both name the server",
		"-u redis://:sesame@h -a sesame2": "--uri and --pass have different passwords",
		"-u redis://u:sesame@h --user v":  "--uri and --user name different users",
		"-u redis://:sesame%@h":           "--uri: write the address",
		"--to sesame":                     "--to has to be host:port",
		"-h h:7 -p 8":                     "the address has port 7, but --port is 8",
		"h:7 -p 8":                        "the address has port 7, but --port is 8",
		"h:7 -h other":                    "the argument and --host both name the server",
		"h:7 -s /socket":                  "the argument and --socket both name the server",
		"-p 65536":                        "--port must be",
		"--socket=":                       "--socket needs a path",
		"--insecure":                      "need --tls",
		"--tls --cacert /no/such":         "/no/such",
	} {
		s, err := parse(t, line).Server()
		if got := fmt.Sprintf("%s:%s@%v %v", s.User, s.Password, s, s.Secure()); err == nil && got != want {
			t.Errorf("%q: got %s, want %s", line, got, want)
		}
		if err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "sesame")) {
			t.Errorf("%q: got %v, want %s", line, err, want)
		}
	}
}

// TestTarget: --tls and the password in the environment must not reach a target that is named as in earlier versions.
func TestTarget(t *testing.T) {
	t.Setenv(PasswordVariable, "env")
	for line, want := range map[string]bool{"--tls": false, "--tls --to redis://h": false, "--tls -p 7": true} {
		e, err := parse(t, line).Target(transfer.Endpoint{Secure: true}, "NO_SUCH_VARIABLE")
		if err != nil || e.Secure != want || (e.Password == "env") != want {
			t.Errorf("%q: %+v, %v", line, e, err)
		}
	}
}

// TestConnectIsCanceled: Connect must not outlast its context if the server, here at a Unix socket, does not answer AUTH.
func TestConnectIsCanceled(t *testing.T) {
	t.Chdir(t.TempDir())
	l, err := net.Listen("unix", "socket")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		if conn, err := l.Accept(); err == nil {
			defer conn.Close()
			_, _ = conn.Read(make([]byte, 1))
			cancel()
			<-t.Context().Done()
		}
	}()
	s, err := parse(t, "-s socket -a p").Server()
	if err == nil {
		_, err = s.Connect(ctx)
	}
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func TestExplain(t *testing.T) {
	const closed = "h:7 has closed the connection; if that is its tls-port, add --tls"
	reset := &net.OpError{Op: "read", Source: &net.TCPAddr{Port: 50000}, Err: syscall.ECONNRESET}
	for err, want := range map[error]string{nil: "<nil>", io.EOF: closed, reset: closed, syscall.ECONNREFUSED: "connection refused",
		os.ErrDeadlineExceeded: "h:7 does not answer in time; ask another node"} {
		if got := fmt.Sprint(Server{Addr: "h:7"}.Explain(err)); got != want {
			t.Errorf("%v: got %s, want %s", err, got, want)
		}
	}
}

// TestTLSDir: the variable turns TLS on, unless the command line says otherwise.
func TestTLSDir(t *testing.T) {
	ca := authority.New(t)
	cert, key := ca.Issue(authority.Leaf{Name: "tls"})
	dir := t.TempDir()
	for name, file := range map[string]string{"ca.crt": ca.File, "tls.crt": cert, "tls.key": key} {
		if err := os.Symlink(file, dir+"/"+name); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv(tlsDirVariable, dir)
	for line, want := range map[string]bool{"": true, "-h h:7": true, "--to h:7": true, "-u rediss://h": true, "--tls --insecure": true,
		"-u redis://h": false, "--to redis://h": false, "--tls=false": false} {
		f := parse(t, line)
		s, err := f.Server()
		if err != nil || s.Secure() != want || (f.tls.cert != "") != want {
			t.Errorf("%q: got TLS %v with certificate %q, and error %v", line, s.Secure(), f.tls.cert, err)
		}
		target, err := parse(t, line).Target(transfer.Endpoint{}, "")
		if err != nil || target.Secure != want {
			t.Errorf("%q: got a target with TLS %v, and error %v", line, target.Secure, err)
		}
	}
	if s, err := parse(t, "-s socket").Server(); err != nil || s.Secure() {
		t.Errorf("a socket gives TLS %v, and error %v", s.Secure(), err)
	}
}
