package node

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// encodings returns the ways in which editors and shells save ASCII text.
func encodings() map[string]func(string) string {
	return map[string]func(string) string{
		"UTF-8 with a mark": func(s string) string { return "\ufeff" + strings.ReplaceAll(s, "\n", "\r\n") },
		"UTF-16LE":          func(s string) string { return "\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00" },
		"UTF-16BE":          func(s string) string { return "\xfe\xff\x00" + strings.Join(strings.Split(s, ""), "\x00") },
		"CR":                func(s string) string { return strings.ReplaceAll(s, "\n", "\r") },
	}
}

// file writes a file into a directory of its own, and returns its path.
func (r *rig) file(name, content string) string {
	path := filepath.Join(r.TempDir(), name)
	r.check(os.WriteFile(path, []byte(content), 0o600))
	return path
}

func (r *rig) read(path string) string {
	content, err := os.ReadFile(path)
	r.check(err)
	return string(content)
}

// TestEncodedFiles: nodes whose files have another encoding join a node with plain files, wherever their CA is in a bundle.
func TestEncodedFiles(t *testing.T) {
	for name, encode := range encodings() {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(r *rig) {
				ca := authority.New(r)
				cert, key := ca.Issue(authority.Leaf{Name: "node"})
				r.ready(r.options("tls-cluster", "yes", "tls-cert-file", cert, "tls-key-file", key, "tls-ca-cert-file", ca.File,
					"cluster-secret", "secret"))
				ours, other := encode(r.read(ca.File)), encode(r.read(authority.New(r).File))
				for parameter, path := range map[string]string{
					"tls-ca-cert-file": r.file("ca", ours+other),
					"tls-ca-cert-dir":  filepath.Dir(r.file("ca", other+ours)),
				} {
					r.ready(r.options("join", "127.0.0.1:7001", "tls-cluster", "yes", parameter, path,
						"tls-cert-file", r.file("cert", encode(r.read(cert))), "tls-key-file", r.file("key", encode(r.read(key))),
						"cluster-secret-file", r.file("secret", encode("secret\n"))))
				}
			})
		})
	}
}

func TestEncodedManifest(t *testing.T) {
	simulate(t, func(r *rig) {
		for _, encode := range encodings() {
			o := r.options()
			o.Restore = r.file("a.aof", "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$5\r\nvalue\r\n") + ".manifest"
			r.check(os.WriteFile(o.Restore, []byte(encode("file a.aof seq 1 type i\n")), 0o600))
			r.expect(r.ready(o), "GET k", "value")
		}
	})
}

// TestSecretOfEarlierVersions: up to version 0.2.0, the secret was the undecoded content of the file. A node still accepts such peers.
func TestSecretOfEarlierVersions(t *testing.T) {
	simulate(t, func(r *rig) {
		for _, content := range []string{"\ufeffsecret\r\n", "\xff\xfes\x00\n\x00", "random\r\x80bytes"} {
			n := r.ready(r.options("raft-port", "9", "cluster-secret-file", r.file("secret", content)))
			earlier, err := link.Listen(link.Options{Listen: "127.0.0.1:0", NodeID: "earlier", Network: r.network,
				Secret: []byte(strings.TrimSpace(content))})
			r.check(err)
			if _, err := earlier.Identify(context.Background(), "127.0.0.1:9"); err != nil {
				r.Errorf("%q: %v", content, err)
			}
			earlier.Close()
			r.check(n.Kill())
		}
	})
}
