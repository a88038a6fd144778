package remote

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/transfer"
)

// Flags are the flags that name a server.
type Flags struct {
	env                *cli.Env
	set                *pflag.FlagSet
	host               hostValue
	port               int
	socket, uri        string
	user, password     string
	addrFlag, addrText string // the name and the value of the flag that AddAddress declares
	tls                tlsFlags

	warned sync.Once
}

// AddFlags declares -h, -p, -s, -u, -a, --user and the flags for TLS. If the subcommand has no arguments of its own, it also accepts
// host:port as its argument.
func AddFlags(env *cli.Env, flags *pflag.FlagSet) *Flags {
	f := &Flags{env: env, set: flags, host: hostValue{flag: address{host: "127.0.0.1"}}}
	shared := pflag.NewFlagSet("Connection flags", pflag.ContinueOnError)
	shared.VarP(&f.host, "host", "h", "`host` of a node, or host:port")
	shared.IntVarP(&f.port, "port", "p", 6379, "client `port` of the node")
	shared.StringVarP(&f.socket, "socket", "s", "", "`path` of the node's Unix socket, instead of a host and port")
	shared.StringVarP(&f.uri, "uri", "u", "",
		"`URL` of the node, instead of a host and port: redis://user:password@host:port, or rediss:// for TLS")
	shared.StringVar(&f.user, "user", defaultUser, "`name` of an ACL user")
	shared.StringVarP(&f.password, "pass", "a", "", "`password` of the user; defaults to the value of "+PasswordVariable)
	f.tls.define(shared)
	cli.AddShared(flags, shared)
	return f
}

// AddAddress declares an additional flag that names the server, as host:port or as a URL. A user or password in that URL overrides --user
// or --pass. defaultValue is only shown in the help, so it must match the defaults of -h and -p.
func (f *Flags) AddAddress(name, defaultValue string) {
	f.addrFlag = name
	f.set.StringVar(&f.addrText, name, defaultValue, "`address` of a node, instead of -h and -p: host:port, or a URL")
}

// Server returns the server that the parsed flags name. It fails if they contradict each other, or if the TLS files cannot be read.
func (f *Flags) Server() (Server, error) {
	e, err := f.endpoint()
	if err != nil {
		return Server{}, err
	}
	e.Secure = f.useTLSDir(e.Secure)
	s := Server{Addr: cmp.Or(f.socket, net.JoinHostPort(e.Host, e.Port)), User: e.User, Password: e.Password, socket: f.socket,
		dialer: f.env.Network}
	if password := f.env.Getenv(PasswordVariable); s.Password == "" && password != "" {
		s.Password = password
		s.PasswordInEnv = true
	}
	isNamed := f.host.hasArgument() || len(f.given(f.addrFlag, "uri", "socket", "host", "port")) > 0
	s.first = &firstContact{addr: s.Addr, isDefault: !isNamed, secure: e.Secure || f.tls.on, hasCert: f.tls.cert != ""}
	switch {
	case e.Secure || f.tls.on:
		s.tls = f.TLS
		_, err = f.TLS(e.Host)
	case f.tls != tlsFlags{}:
		err = errors.New("--cacert, --cacertdir, --cert, --key, --sni and --insecure need --tls")
	}
	return s, err
}

// Target is like Server, but for a subcommand that also talks to a second server, source. The certificate flags apply to both servers.
// passwordVariable names an environment variable that may hold the target's password. The user may have meant --tls and REDISCLI_AUTH for
// the source, so they apply to the target only if -h, -p or -u is given.
func (f *Flags) Target(source transfer.Endpoint, passwordVariable string) (transfer.Endpoint, error) {
	e, err := f.endpoint()
	if err != nil {
		return e, err
	}
	e.Secure = f.useTLSDir(e.Secure)
	e.Password = cmp.Or(e.Password, f.env.Getenv(passwordVariable))
	e.PasswordVariable = passwordVariable
	if len(f.given("host", "port", "uri")) > 0 {
		e.Password = cmp.Or(e.Password, f.env.Getenv(PasswordVariable))
		e.Secure = e.Secure || f.tls.on
	}
	switch {
	case f.host.hasArgument():
		return e, errors.New("this subcommand talks to two servers, so an address needs a flag: name the redraft node with -h")
	case f.socket != "":
		return e, errors.New("this subcommand cannot use a Unix socket: name the node with -h and -p")
	case f.tls != tlsFlags{} && !e.Secure && !source.Secure:
		return e, errors.New("the flags for TLS need a URL that begins with rediss://, or --tls together with -h or -p")
	}
	return e, nil
}

// given returns those of the named flags that were set on the command line.
func (f *Flags) given(names ...string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return !f.set.Changed(name) })
}

// endpoint returns the address and the login that are on the command line.
func (f *Flags) endpoint() (e transfer.Endpoint, err error) {
	fullAddresses := f.given(f.addrFlag, "uri", "socket")
	all := append(fullAddresses, f.given("host", "port")...)
	if len(fullAddresses) > 0 && len(all) > 1 {
		return e, fmt.Errorf("--%s and --%s both name the server: give one of them", all[0], all[1])
	}
	if others := append(fullAddresses, f.given("host")...); f.host.hasArgument() && len(others) > 0 {
		return e, fmt.Errorf("the argument and --%s both name the server: give one of them", others[0])
	}
	switch {
	case f.set.Changed("uri"):
		e, err = f.parseURI()
	case f.set.Changed(f.addrFlag):
		e, err = f.parseAddressFlag()
	case f.set.Changed("socket") && f.socket == "":
		err = errors.New("--socket needs a path")
	case f.port < 1 || f.port > math.MaxUint16:
		err = errors.New("--port must be from 1 to 65535")
	default:
		var a address
		a, err = f.host.withPort(f.port, f.set.Changed("port"))
		e = transfer.Endpoint{Host: a.host, Port: strconv.Itoa(a.port)}
	}
	e.User, e.Password = cmp.Or(e.User, f.user), cmp.Or(e.Password, f.password)
	if e.User == defaultUser {
		e.User = ""
	}
	return e, err
}

// parseURI reads the value of -u.
func (f *Flags) parseURI() (transfer.Endpoint, error) {
	e, err := transfer.ParseURL(f.uri)
	if e.Password == "" && f.password == "" && !strings.Contains(f.uri, ":@") { // redis-cli reads redis://WORD@host as a password
		e.User, e.Password = "", e.User
	}
	switch {
	case err != nil:
		return e, fmt.Errorf("--uri: %w", err)
	case e.User != "" && f.set.Changed("user") && e.User != f.user:
		return e, errors.New("--uri and --user name different users: give one of them")
	case e.Password != "" && f.password != "" && e.Password != f.password:
		return e, errors.New("--uri and --pass have different passwords: give one of them")
	}
	return e, nil
}

// parseAddressFlag reads the value of the flag that AddAddress declares.
func (f *Flags) parseAddressFlag() (e transfer.Endpoint, err error) {
	if strings.ContainsAny(f.addrText, "/@") {
		e, err = transfer.ParseURL(f.addrText)
		if err != nil {
			return e, fmt.Errorf("--%s: %w", f.addrFlag, err)
		}
		return e, nil
	}
	e.Host, e.Port, err = net.SplitHostPort(f.addrText)
	if err != nil {
		return e, fmt.Errorf("--%s has to be host:port, or a URL that begins with redis:// or rediss://", f.addrFlag)
	}
	return e, nil
}
