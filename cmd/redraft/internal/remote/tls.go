package remote

import (
	"cmp"
	"crypto/tls"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/server/identity"
)

// tlsDirVariable names a directory with the files of a Kubernetes TLS Secret. It saves four flags on every command in a pod.
const tlsDirVariable = "REDRAFT_TLS_DIR"

// tlsFlags holds the TLS flags of a subcommand that connects as a client. They have the same names as in redis-cli.
type tlsFlags struct {
	on, insecure  bool
	cert, key     string
	caFile, caDir string
	serverName    string
}

func (s *tlsFlags) define(flags *pflag.FlagSet) {
	flags.BoolVar(&s.on, "tls", false, "use TLS; the port must be the node's tls-port. "+
		"Implied by "+tlsDirVariable+", which names a directory with ca.crt, tls.crt and tls.key")
	flags.StringVar(&s.caFile, "cacert", "", "`file` with trusted CA certificates; without this flag or --cacertdir, the system's CAs are used")
	flags.StringVar(&s.caDir, "cacertdir", "", "`directory` with trusted CA certificates")
	flags.StringVar(&s.cert, "cert", "", "`file` with the client certificate")
	flags.StringVar(&s.key, "key", "", "`file` with the client's private key")
	flags.StringVar(&s.serverName, "sni", "", "`name` of the server, if it differs from the host")
	flags.BoolVar(&s.insecure, "insecure", false, "accept any server certificate")
}

// useTLSDir applies tlsDirVariable, and reports whether the address is reached with TLS. secure says whether it is a URL that asks for TLS.
// The command line takes precedence: a socket, a redis:// URL and --tls=false turn TLS off, and a flag replaces a file.
func (f *Flags) useTLSDir(secure bool) bool {
	dir := f.env.Getenv(tlsDirVariable)
	isURL := f.set.Changed("uri") || (f.set.Changed(f.addrFlag) && strings.Contains(f.addrText, "://"))
	turnedOff := f.socket != "" || isURL || f.set.Changed("tls")
	if dir == "" || (turnedOff && !secure && !f.tls.on) {
		return secure
	}
	f.tls.caFile = cmp.Or(f.tls.caFile, filepath.Join(dir, "ca.crt"))
	if f.tls.cert == "" && f.tls.key == "" {
		f.tls.cert, f.tls.key = filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key")
	}
	return true
}

// TLS returns the configuration for connections to host that use TLS. The first call warns of malformed CA certificates.
func (f *Flags) TLS(host string) (*tls.Config, error) {
	s := f.tls
	certs, err := identity.Load(identity.Options{Own: identity.Pair{Cert: s.cert, Key: s.key}, CAFile: s.caFile, CADir: s.caDir})
	if err != nil {
		return nil, err
	}
	f.warned.Do(func() {
		for _, file := range certs.MalformedCAFiles() {
			f.env.Notef("warning: %s has a malformed certificate, which is not trusted\n", file)
		}
	})
	if s.serverName != "" {
		host = s.serverName
	}
	c := certs.ClientConfig(host)
	if s.insecure {
		c.InsecureSkipVerify = true
		c.VerifyConnection = nil
	}
	return c, nil
}
