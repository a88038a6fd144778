package encryption

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"filippo.io/age"
	"filippo.io/age/armor"
)

var (
	// ErrNoKey means that the data is encrypted, and that no private key was given.
	ErrNoKey = errors.New("it is encrypted; name the file with the private key in --backup-identity")
	// ErrWrongKey means that the data is encrypted for other keys than the given ones.
	ErrWrongKey = errors.New("wrong key: it is not encrypted for any of the private keys in --backup-identity")
	// ErrDamaged means that encrypted data is incomplete or was changed. The format cannot tell the two apart.
	ErrDamaged = errors.New("the encrypted data is truncated or damaged")
)

// magic starts every file in age's binary format.
const magic = "age-encryption.org/"

// startsEncrypted reports whether start is the beginning of an encrypted file, in binary form or as text.
func startsEncrypted(start []byte) bool {
	return bytes.HasPrefix(start, []byte(magic)) || bytes.HasPrefix(start, []byte(armor.Header))
}

// IsEncrypted reports whether the content of r is encrypted.
func IsEncrypted(r io.ReaderAt) bool {
	start := make([]byte, len(armor.Header))
	n, _ := r.ReadAt(start, 0)
	return startsEncrypted(start[:n])
}

// Decrypt returns a reader of the decrypted content of r. Content that is not encrypted passes through. Decrypt returns ErrNoKey or
// ErrWrongKey if it lacks the key. Both Decrypt and the reader may return ErrDamaged, or an error of r. The reader returns only
// authenticated data, and io.EOF only at the true end.
func (ids Identities) Decrypt(r io.Reader) (io.Reader, error) {
	from := &source{r: r}
	buffered := bufio.NewReader(from)
	start, _ := buffered.Peek(len(armor.Header))
	switch {
	case from.failure() != nil:
		return nil, from.failure()
	case !startsEncrypted(start):
		return buffered, nil
	case len(ids.keys) == 0:
		return nil, ErrNoKey
	}
	var encrypted io.Reader = buffered
	if bytes.HasPrefix(start, []byte(armor.Header)) {
		encrypted = armor.NewReader(buffered)
	}
	plain, err := age.Decrypt(encrypted, ids.keys...)
	if _, mismatch := errors.AsType[*age.NoIdentityMatchError](err); mismatch {
		return nil, ErrWrongKey
	}
	if err != nil {
		return nil, from.blame()
	}
	return &decrypted{plain, from}, nil
}

// source remembers the first error of a reader, so that a failed read is not mistaken for damaged data.
type source struct {
	r   io.Reader
	err error
}

func (s *source) Read(p []byte) (n int, err error) {
	if s.err == nil {
		n, s.err = s.r.Read(p)
	}
	return n, s.err
}

// failure returns the error of the reader, unless that is the regular end.
func (s *source) failure() error {
	if s.err == io.EOF {
		return nil
	}
	return s.err
}

// blame returns the reason why decryption has failed.
func (s *source) blame() error {
	if err := s.failure(); err != nil {
		return err
	}
	return ErrDamaged
}

// decrypted replaces the errors of age, which may quote the data.
type decrypted struct {
	plain io.Reader
	from  *source
}

func (d *decrypted) Read(p []byte) (int, error) {
	n, err := d.plain.Read(p)
	if err != nil && err != io.EOF {
		err = d.from.blame()
	}
	return n, err
}
