package certs

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/identity/authority"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// issue returns a certificate for each word of the form subject/issuer/year of expiry. Equal names have equal keys.
func issue(t *testing.T, words string) (list []*x509.Certificate) {
	for word := range strings.FieldsSeq(words) {
		parts := strings.Split(word, "/")
		until, err := time.Parse("06", parts[2])
		check(t, err)
		subject := &x509.Certificate{Subject: pkix.Name{CommonName: parts[0]}, NotAfter: until, IsCA: true, BasicConstraintsValid: true}
		issuer := &x509.Certificate{Subject: pkix.Name{CommonName: parts[1]}}
		der, err := x509.CreateCertificate(rand.Reader, subject, issuer, keyOf(parts[0]).Public(), keyOf(parts[1]))
		check(t, err)
		c, err := x509.ParseCertificate(der)
		check(t, err)
		list = append(list, c)
	}
	return list
}

func TestEarliestExpiry(t *testing.T) {
	for _, test := range []struct{ name, own, client, trusted, want string }{
		{"no CA", "n/a/20", "", "", "tls-cert-file 2020"},
		{"client certificate", "n/a/20", "c/a/15", "a/a/30", "tls-client-cert-file 2015"},
		{"intermediate", "n/i/20 i/a/15", "", "a/a/30", "tls-cert-file 2015"},
		{"CA", "n/i/20 i/a/20", "", "b/b/30 a/a/15", "tls-ca-cert-file 2015"},
		{"unused CA", "n/a/20", "", "b/b/10 a/a/30", "tls-cert-file 2020"},
		{"renewed CA", "n/a/20", "", "a/a/10 a/a/30", "tls-cert-file 2020"},
		{"unused cross-signature", "n/a/20 a/b/10", "", "a/a/30", "tls-cert-file 2020"},
		{"CAs only for clients", "n/a/20", "", "b/b/10 c/c/15", "tls-ca-cert-file 2015"},
	} {
		first := expiries(issue(t, test.own), issue(t, test.client), issue(t, test.trusted))[0]
		if got := fmt.Sprint(first.Parameter, " ", first.At.Year()); got != test.want {
			t.Errorf("%s: got %s, want %s", test.name, got, test.want)
		}
	}
}

// TestReload: the configuration is replaced only when the interval has passed, and the files have changed and are usable.
func TestReload(t *testing.T) {
	ca, now := authority.New(t), time.Now()
	cert, key := ca.Issue(authority.Leaf{Name: "node"})
	c, err := config.FromMap(map[string]string{"tls-cluster": "yes", "tls-cert-file": cert, "tls-key-file": key, "tls-ca-cert-file": ca.File,
		"tls-auto-reload-interval": "60"})
	check(t, err)
	s := NewStore(c, new(sync.Mutex), slog.New(slog.DiscardHandler))
	check(t, s.Load())
	expect := func(after time.Duration, replaced bool, failure string) {
		t.Helper()
		before := s.Current()
		now = now.Add(after)
		s.Check(now)
		got := s.ReloadError()
		if (s.Current() != before) != replaced || !strings.Contains(got, failure) || (got == "") != (failure == "") {
			t.Errorf("replaced: %v, error: %q", s.Current() != before, got)
		}
	}
	expect(0, false, "")
	ca.Issue(authority.Leaf{Name: "node"})
	expect(time.Second, false, "")
	expect(time.Minute, true, "")

	ca.Issue(authority.Leaf{Name: "node", Until: now})
	expect(time.Minute, false, "only valid from")
	newCert, newKey := ca.Issue(authority.Leaf{Name: "new"})
	check(t, os.Rename(newCert, cert))
	expect(time.Minute, false, "does not match")
	check(t, os.Rename(newKey, key))
	expect(time.Minute, true, "")

	check(t, os.Rename(authority.New(t).File, ca.File))
	expect(time.Minute, false, "unknown authority")
}

// TestRestoredFiles: the log says when a reload works again, even if the certificates are the same as before.
func TestRestoredFiles(t *testing.T) {
	ca, now := authority.New(t), time.Now()
	cert, key := ca.Issue(authority.Leaf{Name: "node"})
	c, err := config.FromMap(map[string]string{"tls-cluster": "yes", "tls-cert-file": cert, "tls-key-file": key, "tls-ca-cert-file": ca.File,
		"tls-auto-reload-interval": "60"})
	check(t, err)
	var log strings.Builder
	s := NewStore(c, new(sync.Mutex), slog.New(slog.NewTextHandler(&log, nil)))
	check(t, s.Load())
	check(t, os.Rename(key, key+".old"))
	s.Check(now)
	check(t, os.Rename(key+".old", key))
	s.Check(now.Add(time.Minute))
	s.Check(now.Add(2 * time.Minute))
	if strings.Count(log.String(), "the TLS files were reloaded") != 1 {
		t.Errorf("want one line about the reload, got %q", log.String())
	}
}

// TestMalformedCA: the rest of the bundle is used, and the log names the file once, whether a start or a reload finds the damage.
func TestMalformedCA(t *testing.T) {
	const begin, end = "-----BEGIN CERTIFICATE-----\n", "-----END CERTIFICATE-----\n"
	for extra, want := range map[string]int{begin + "AAAA\n" + end: 1, begin + "!\n" + end: 1, begin + "AAAA": 1, "# " + begin: 0} {
		for _, parameter := range []string{"tls-ca-cert-file", "tls-ca-cert-dir"} {
			ca, dir := authority.New(t), t.TempDir()
			bundle := filepath.Join(dir, "bundle.crt")
			intact, err := os.ReadFile(ca.File)
			check(t, err)
			check(t, os.WriteFile(bundle, intact, 0o600))
			cert, key := ca.Issue(authority.Leaf{Name: "node"})
			paths := map[string]string{"tls-ca-cert-file": bundle, "tls-ca-cert-dir": dir}
			c, err := config.FromMap(map[string]string{"tls-cluster": "yes", "tls-cert-file": cert, "tls-key-file": key,
				parameter: paths[parameter], "tls-auto-reload-interval": "60"})
			check(t, err)
			var reloadLog, startLog strings.Builder
			running := NewStore(c, new(sync.Mutex), slog.New(slog.NewTextHandler(&reloadLog, nil)))
			check(t, running.Load())

			check(t, os.WriteFile(bundle, append(intact, extra...), 0o600))
			running.Check(time.Now())
			running.Check(time.Now().Add(time.Minute))
			check(t, NewStore(c, new(sync.Mutex), slog.New(slog.NewTextHandler(&startLog, nil))).Load())
			for _, log := range []string{reloadLog.String(), startLog.String()} {
				if strings.Count(log, bundle) != want {
					t.Errorf("%s with %q: want %d warnings, got %q", parameter, extra, want, log)
				}
			}
		}
	}
}
