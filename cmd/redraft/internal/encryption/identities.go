package encryption

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"filippo.io/age"
)

// maxIdentityFile is the size limit of a file with private keys. It keeps a backup that is named by mistake out of memory.
const maxIdentityFile = 1 << 20

// Identities are the private keys with which data is decrypted. The zero value has no keys.
type Identities struct {
	keys []age.Identity
}

// CheckIdentityPath returns an error if path is a private key rather than the name of a file.
func CheckIdentityPath(path string) error {
	if HasPrivateKey(path) {
		return errors.New("this is a private key; save it in a file, and give the path of that file")
	}
	return nil
}

// LoadIdentities reads files with private keys, as age-keygen writes them. It ignores empty paths.
func LoadIdentities(paths ...string) (Identities, error) {
	var all Identities
	for _, path := range paths {
		if path == "" {
			continue
		}
		if err := CheckIdentityPath(path); err != nil {
			return Identities{}, err
		}
		content, err := readIdentityFile(path)
		if err != nil {
			return Identities{}, err
		}
		keys, err := parseIdentities(content)
		if err != nil {
			return Identities{}, fmt.Errorf("%s: %w", path, err)
		}
		all.keys = append(all.keys, keys...)
	}
	return all, nil
}

func readIdentityFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }()
	content, err := io.ReadAll(io.LimitReader(f, maxIdentityFile+1))
	if err != nil {
		return "", err
	}
	if len(content) > maxIdentityFile {
		return "", fmt.Errorf("%s is too large to be a file with private keys", path)
	}
	return string(content), nil
}

func parseIdentities(content string) ([]age.Identity, error) {
	if startsEncrypted([]byte(content)) {
		return nil, errors.New("the file is itself encrypted; if it holds a private key, decrypt it first with age -d")
	}
	var keys []age.Identity
	for i, line := range strings.Split(withoutEncoding(content), "\n") {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		if strings.HasPrefix(line, "age1") {
			return nil, fmt.Errorf("line %d is a public key, but decryption needs the private key, which starts with AGE-SECRET-KEY-", i+1)
		}
		parsed, err := age.ParseIdentities(strings.NewReader(line))
		if err != nil {
			return nil, fmt.Errorf("line %d is not a valid age private key", i+1)
		}
		keys = append(keys, parsed...)
	}
	if len(keys) == 0 {
		return nil, errors.New("the file has no private key")
	}
	return keys, nil
}

// withoutEncoding removes a byte order mark, and converts ASCII text from UTF-16, in which PowerShell saves redirected output.
func withoutEncoding(content string) string {
	for _, mark := range []string{"\xff\xfe", "\xfe\xff"} {
		if rest, ok := strings.CutPrefix(content, mark); ok {
			return strings.ReplaceAll(rest, "\x00", "")
		}
	}
	return strings.TrimPrefix(content, "\ufeff")
}
