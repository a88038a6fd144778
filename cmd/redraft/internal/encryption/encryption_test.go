package encryption

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"filippo.io/age"
)

// chunk is how much age encrypts at once.
const chunk = 64 << 10

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newKey(t testing.TB) (public, private string) {
	//lint:ignore SA1019 the tests must cover the keys of age before 1.3
	key, err := age.GenerateX25519Identity()
	must(t, err)
	return key.Recipient().String(), key.String()
}

func load(t testing.TB, content string) (Identities, error) {
	path := filepath.Join(t.TempDir(), "key.txt")
	must(t, os.WriteFile(path, []byte(content), 0o600))
	return LoadIdentities("", path)
}

func mustLoad(t testing.TB, content string) Identities {
	t.Helper()
	ids, err := load(t, content)
	must(t, err)
	return ids
}

func encrypt(t testing.TB, recipients string, plain []byte) []byte {
	t.Helper()
	r, err := ParseRecipients(recipients)
	must(t, err)
	encrypted, err := r.WithLabel("a label/1").Encrypt(bytes.NewReader(plain))
	must(t, err)
	content, err := io.ReadAll(encrypted)
	must(t, err)
	return content
}

func decrypt(ids Identities, r io.Reader) ([]byte, error) {
	plain, err := ids.Decrypt(r)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(plain)
}

func TestRoundTrip(t *testing.T) {
	public, private := newKey(t)
	otherPublic, otherPrivate := newKey(t)
	hybrid, err := age.GenerateHybridIdentity()
	must(t, err)
	for recipients, keys := range map[string][]string{
		"": {private}, public + ", " + otherPublic: {private, otherPrivate}, hybrid.Recipient().String(): {private + "\n" + hybrid.String()},
	} {
		for _, size := range []int{0, 1, chunk, 2*chunk + 1} {
			plain := bytes.Repeat([]byte("x"), size)
			stored := encrypt(t, recipients, plain)
			encrypted := recipients != ""
			if IsEncrypted(bytes.NewReader(stored)) != encrypted || (ReadLabel(stored) == "a label/1") != encrypted {
				t.Errorf("%.20q is stored with the label %q", stored, ReadLabel(stored))
			}
			for _, key := range keys {
				got, err := decrypt(mustLoad(t, key), iotest.DataErrReader(bytes.NewReader(stored)))
				if err != nil || !bytes.Equal(got, plain) {
					t.Errorf("got %d of %d bytes: %v", len(got), size, err)
				}
			}
		}
	}
	if _, err := ParseRecipients(public + " " + hybrid.Recipient().String()); err == nil {
		t.Error("a classic key was accepted beside a post-quantum one")
	}
}

func TestDecryptErrors(t *testing.T) {
	public, private := newKey(t)
	_, other := newKey(t)
	ids := mustLoad(t, private)
	stored := encrypt(t, public, make([]byte, chunk+10))
	expect := func(ids Identities, r io.Reader, want error) {
		t.Helper()
		if _, err := decrypt(ids, r); err != want {
			t.Errorf("got %v, want %v", err, want)
		}
	}
	expect(Identities{}, bytes.NewReader(stored), ErrNoKey)
	expect(mustLoad(t, other), bytes.NewReader(stored), ErrWrongKey)
	expect(ids, io.MultiReader(bytes.NewReader(stored), strings.NewReader("more")), ErrDamaged)
	expect(ids, bytes.NewReader(bytes.Replace(stored, []byte("a+label"), []byte("b+label"), 1)), ErrDamaged)
	outage := errors.New("outage")
	const lastChunk = 10 + 16
	for _, size := range []int{len(magic), 50, 200, 1000, len(stored) - lastChunk, len(stored) - 1} {
		expect(ids, bytes.NewReader(stored[:size]), ErrDamaged)
		expect(ids, io.MultiReader(bytes.NewReader(stored[:size]), iotest.ErrReader(outage)), outage)
	}
}

func TestBadKeysAreNotShown(t *testing.T) {
	public, private := newKey(t)
	expect := func(err error, want string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(strings.ToUpper(err.Error()), private[20:30]) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	for text, want := range map[string]string{
		private: "private key", strings.ToLower(private): "private key", public + " " + private[15:]: "recipient 2", public[:30]: "recipient 1",
		" , ": "only separators",
	} {
		_, err := ParseRecipients(text)
		expect(err, want)
	}
	for content, want := range map[string]string{
		"# nothing\n": "no private key", public: "is a public key", "\n" + private[:40]: "line 2", string(encrypt(t, public, nil)): "itself encrypted",
	} {
		_, err := load(t, content)
		expect(err, want)
	}
	_, err := LoadIdentities(private)
	expect(err, "save it in a file")
}

func TestIdentityFilesAsPeopleSaveThem(t *testing.T) {
	_, private := newKey(t)
	text := "# created: today\r\n\r\n  " + private + " \r\n"
	utf16 := strings.Join(strings.Split(text, ""), "\x00")
	for _, content := range []string{text, "\ufeff" + private, "\xff\xfe" + utf16 + "\x00", "\xfe\xff\x00" + utf16} {
		if ids := mustLoad(t, content); len(ids.keys) != 1 {
			t.Errorf("%.10q has %d keys", content, len(ids.keys))
		}
	}
}
