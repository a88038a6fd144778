package identity

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
)

// loadAuthorities returns the certificates in a file and in all files of a directory. It returns nil if neither is named.
func (i *Identity) loadAuthorities(file, dir string) (trusted []*x509.Certificate, err error) {
	if file != "" {
		trusted, err = i.readBundle(file)
		if err != nil {
			return nil, err
		}
		if len(trusted) == 0 {
			return nil, fmt.Errorf("%s: the file has no certificate", file)
		}
	}
	if dir == "" {
		return trusted, nil
	}
	fromDir, err := i.readDirectory(dir)
	return append(trusted, fromDir...), err
}

// readDirectory returns the certificates in the files of a directory. Other files are ignored, but there must be at least one certificate.
func (i *Identity) readDirectory(dir string) (trusted []*x509.Certificate, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
			continue
		}
		bundle, err := i.readBundle(path)
		if err != nil {
			return nil, err
		}
		trusted = append(trusted, bundle...)
	}
	if len(trusted) == 0 {
		return nil, fmt.Errorf("%s: no file of the directory has a certificate", dir)
	}
	return trusted, nil
}

// readBundle returns the certificates in a PEM file. It accepts the same blocks as x509.CertPool, but parses them itself because a pool
// cannot list its certificates. If it skips a certificate, it adds the path to i.malformed.
func (i *Identity) readBundle(path string) ([]*x509.Certificate, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	text := []byte(command.PlainText(string(content)))
	var encoded [][]byte
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" && len(block.Headers) == 0 {
			encoded = append(encoded, block.Bytes)
		}
	}
	list := parseAll(encoded)
	if len(list) < countCertificates(string(content)) {
		i.malformed = append(i.malformed, path)
	}
	return list, nil
}

// countCertificates returns how many certificates begin in the content of a file. It includes damaged ones that pem.Decode silently
// skips, and those whose text encoding differs from the rest of the file.
func countCertificates(content string) (n int) {
	narrow := strings.NewReplacer("\x00", "", "\xfe", "", "\xff", "").Replace(content) // turns ASCII in UTF-16 into plain ASCII
	for line := range strings.Lines(command.PlainText(narrow)) {
		if strings.HasPrefix(strings.TrimSpace(line), "-----BEGIN CERTIFICATE-") {
			n++
		}
	}
	return n
}

// parseAll parses certificates in DER, and skips those that are malformed.
func parseAll(encoded [][]byte) (list []*x509.Certificate) {
	for _, der := range encoded {
		if c, err := x509.ParseCertificate(der); err == nil {
			list = append(list, c)
		}
	}
	return list
}

// poolOf returns a pool of the certificates, or nil if there are none.
func poolOf(list []*x509.Certificate) *x509.CertPool {
	if len(list) == 0 {
		return nil
	}
	pool := x509.NewCertPool()
	for _, c := range list {
		pool.AddCert(c)
	}
	return pool
}
