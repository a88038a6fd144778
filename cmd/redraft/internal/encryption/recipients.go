// Package encryption encrypts and decrypts streams in the format of age (https://age-encryption.org).
//
// Encryption needs only public keys, the Recipients. Decryption needs a matching private key, one of the Identities. With the zero
// value of either type, unencrypted data passes through, so callers need only one code path.
//
// No error contains a key, or text that might be one.
package encryption

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"

	"filippo.io/age"
)

// Suffix ends the names of encrypted files and objects.
const Suffix = ".age"

// Recipients are the public keys for which data is encrypted. The zero value does not encrypt.
type Recipients struct {
	keys []age.Recipient
}

// ParseRecipients parses public keys that are separated by spaces or commas.
func ParseRecipients(text string) (Recipients, error) {
	if HasPrivateKey(text) {
		return Recipients{}, errors.New("this is a private key; use its public key, which starts with age1 (age-keygen -y prints it)")
	}
	var r Recipients
	words := strings.FieldsFunc(text, func(c rune) bool { return c == ',' || unicode.IsSpace(c) })
	if len(words) == 0 && text != "" {
		return Recipients{}, errors.New("the list has only separators, and no age public key")
	}
	for i, word := range words {
		key, err := parseRecipient(word)
		if err != nil {
			return Recipients{}, fmt.Errorf("recipient %d is not a valid age public key, such as age1… from age-keygen", i+1)
		}
		r.keys = append(r.keys, key)
	}
	// Some keys parse but cannot be used, for example post-quantum keys together with classic ones.
	if _, err := r.Encrypt(strings.NewReader("")); err != nil {
		return Recipients{}, err
	}
	return r, nil
}

func parseRecipient(word string) (age.Recipient, error) {
	if strings.HasPrefix(word, "age1pq1") {
		return age.ParseHybridRecipient(word)
	}
	//lint:ignore SA1019 age before 1.3, which distributions still ship, has only these keys
	return age.ParseX25519Recipient(word)
}

// HasPrivateKey reports whether text seems to contain a private key, and must therefore not be shown.
func HasPrivateKey(text string) bool {
	return strings.Contains(strings.ToUpper(text), "AGE-SECRET-KEY-")
}

// IsEmpty reports whether there are no recipients, so that Encrypt does not encrypt.
func (r Recipients) IsEmpty() bool { return len(r.keys) == 0 }

// Encrypt returns a reader that encrypts its input. Without recipients, the input is returned as it is. Read errors are returned
// unchanged, and leave the output incomplete in a way that Decrypt detects.
func (r Recipients) Encrypt(plain io.Reader) (io.Reader, error) {
	if r.IsEmpty() {
		return plain, nil
	}
	return age.EncryptReader(plain, r.keys...)
}
