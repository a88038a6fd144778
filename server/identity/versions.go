package identity

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
)

// Protocols is a range of TLS versions.
type Protocols struct{ min, max uint16 }

// ParseProtocols reads tls-protocols: TLSv1, TLSv1.1, TLSv1.2 and TLSv1.3, separated by spaces, in any order. An empty list means TLSv1.2
// and TLSv1.3. A list with a gap is an error, because crypto/tls supports only a minimum and a maximum version.
func ParseProtocols(list string) (Protocols, error) {
	versions := []struct {
		name    string
		version uint16
	}{{"tlsv1", tls.VersionTLS10}, {"tlsv1.1", tls.VersionTLS11}, {"tlsv1.2", tls.VersionTLS12}, {"tlsv1.3", tls.VersionTLS13}}
	words := strings.Fields(strings.ToLower(list))
	if len(words) == 0 {
		return Protocols{tls.VersionTLS12, tls.VersionTLS13}, nil
	}
	var p Protocols
	for _, k := range versions {
		wanted := slices.Contains(words, k.name)
		words = slices.DeleteFunc(words, func(w string) bool { return w == k.name })
		switch {
		case !wanted:
		case p.min == 0:
			p = Protocols{k.version, k.version}
		case p.max+1 != k.version:
			return p, fmt.Errorf("the versions of TLS must not have a gap: %s", list)
		default:
			p.max = k.version
		}
	}
	if len(words) > 0 {
		return p, fmt.Errorf("%q is not a version of TLS; the versions are TLSv1, TLSv1.1, TLSv1.2 and TLSv1.3", words[0])
	}
	return p, nil
}

// ParseCiphers reads tls-ciphers: cipher suites of TLS 1.2 and older, separated by colons, commas or spaces. Suites may be given by their
// standard names or their OpenSSL names, and DEFAULT stands for all suites of crypto/tls that are secure. As in OpenSSL, "-" in front of a
// name removes it from the list, and "!" also keeps later words from adding it again. OpenSSL's classes, such as HIGH, are not supported.
// An empty list, and DEFAULT alone, return nil, which leaves the choice to crypto/tls.
func ParseCiphers(list string) ([]uint16, error) {
	words := strings.FieldsFunc(list, func(r rune) bool { return r == ':' || r == ',' || r == ' ' })
	if len(words) == 0 || (len(words) == 1 && words[0] == "DEFAULT") {
		return nil, nil
	}
	byName, secure := suites()
	var ids, banned []uint16
	for _, w := range words {
		name := strings.TrimLeft(w, "-!")
		chosen := secure
		if name != "DEFAULT" {
			id, ok := byName[name]
			if !ok {
				return nil, fmt.Errorf("%q is not a supported cipher suite of TLS 1.2 or older", name)
			}
			chosen = []uint16{id}
		}
		switch {
		case name == w:
			ids = append(ids, chosen...)
		default:
			ids = slices.DeleteFunc(ids, func(id uint16) bool { return slices.Contains(chosen, id) })
			if w[0] == '!' {
				banned = append(banned, chosen...)
			}
		}
	}
	ids = slices.DeleteFunc(ids, func(id uint16) bool { return slices.Contains(banned, id) })
	if len(ids) == 0 {
		return nil, fmt.Errorf("no cipher suite remains of %q", list)
	}
	return ids, nil
}

// suites returns the cipher suites of TLS 1.2 and older, keyed by both standard and OpenSSL name. It also lists the secure suites.
func suites() (byName map[string]uint16, secure []uint16) {
	byName = map[string]uint16{}
	for _, s := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		if slices.Contains(s.SupportedVersions, tls.VersionTLS12) {
			byName[s.Name] = s.ID
			byName[opensslName(s.Name)] = s.ID
			if !s.Insecure {
				secure = append(secure, s.ID)
			}
		}
	}
	return byName, secure
}

// opensslName returns the OpenSSL name of a suite.
func opensslName(standard string) string {
	return strings.NewReplacer("TLS_RSA_WITH_", "", "TLS_", "", "_WITH_", "-", "3DES_EDE_CBC", "DES-CBC3",
		"AES_128", "AES128", "AES_256", "AES256", "_CBC", "", "RC4_128", "RC4",
		"CHACHA20_POLY1305_SHA256", "CHACHA20-POLY1305", "_", "-").Replace(standard)
}
