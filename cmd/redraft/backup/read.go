package backup

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/encryption"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
	"github.com/redraftdb/redraft/snapshot"
)

// errNotObject means that a URL names a bucket or a prefix.
var errNotObject = errors.New("it is a prefix, not an object: add the name of a file")

// NeedsAccess reports whether name is an s3:// URL or the path of an encrypted file, so that it can be read only with an Access.
func NeedsAccess(name string) bool {
	if objects.IsURL(name) {
		return true
	}
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() { // opening a pipe would wait for a writer
		return false
	}
	f, err := os.Open(name)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // it was only read
	return encryption.IsEncrypted(f)
}

// Open opens a file, or the object at an s3:// URL, and decrypts it if it is encrypted. It also returns the stored size in bytes, which
// for encrypted data is slightly more than the reader returns. The reader fails when ctx ends. The caller has to close it.
func (a *Access) Open(ctx context.Context, name string) (io.ReadCloser, int64, error) {
	s, err := a.openStored(ctx, name)
	if err != nil {
		return nil, 0, err
	}
	if err := a.decrypt(s); err != nil {
		_ = s.Close()
		return nil, 0, err
	}
	return cancelable{s, ctx}, s.size, nil
}

// stored is an open file or object.
type stored struct {
	io.Reader // the content from its beginning
	io.Closer
	name string
	size int64
	head []byte // up to infoBytes of the beginning, as they are stored
}

// openStored is like Open, but does not decrypt.
func (a *Access) openStored(ctx context.Context, name string) (*stored, error) {
	open := openFile
	if objects.IsURL(name) {
		open = func(url string) (io.ReadCloser, int64, error) { return a.openObject(ctx, url) }
	}
	r, size, err := open(name)
	if err != nil {
		return nil, err
	}
	head, content, err := peek(r)
	if err != nil {
		_ = r.Close()
		return nil, err
	}
	return &stored{Reader: content, Closer: r, name: name, size: size, head: head}, nil
}

// peek returns up to infoBytes from the beginning of r, and a reader of all of r.
func peek(r io.Reader) (head []byte, all io.Reader, err error) {
	buffered := bufio.NewReaderSize(r, infoBytes)
	head, err = buffered.Peek(infoBytes)
	switch err {
	case nil:
		return bytes.Clone(head), buffered, nil
	case io.EOF:
		return head, bytes.NewReader(head), nil
	}
	return nil, nil, err
}

func openFile(path string) (io.ReadCloser, int64, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	return f, info.Size(), nil
}

// connectObject returns the store that holds the object at url, and the object's name in it. The caller has to close the store.
func (a *Access) connectObject(url string) (objects.Store, string, error) {
	if err := objects.CheckURL(url); err != nil {
		return nil, "", err
	}
	parent, name := objects.SplitURL(url)
	if name == "" {
		return nil, "", fmt.Errorf("%s: %w", url, errNotObject)
	}
	store, err := a.connect(parent)
	return store, name, err
}

// openObject returns errNotObject instead of objects.ErrNotFound if there are directories below url.
func (a *Access) openObject(ctx context.Context, url string) (io.ReadCloser, int64, error) {
	store, name, err := a.connectObject(url)
	if err != nil {
		return nil, 0, err
	}
	r, object, err := store.Open(ctx, name)
	if errors.Is(err, objects.ErrNotFound) {
		dirs, listErr := store.Dirs(ctx, name)
		if listErr != nil {
			err = listErr
		} else if len(dirs) > 0 {
			err = fmt.Errorf("%s: %w", url, errNotObject)
		}
	}
	if err != nil {
		store.Close()
		return nil, 0, err
	}
	return objectReader{r, store}, max(0, object.Size), nil
}

// objectReader closes the store together with the object.
type objectReader struct {
	io.ReadCloser
	store objects.Store
}

func (r objectReader) Close() error {
	defer r.store.Close()
	return r.ReadCloser.Close()
}

func (s *stored) isEncrypted() bool { return encryption.IsEncrypted(bytes.NewReader(s.head)) }

// decrypt makes s return its decrypted content. It reads the private keys only if s is encrypted.
func (a *Access) decrypt(s *stored) error {
	if !s.isEncrypted() {
		return nil
	}
	ids, err := a.identities()
	if err != nil {
		return err
	}
	s.Reader, err = ids.Decrypt(s.Reader)
	return naming(s.name, err)
}

// naming puts the name of a file or an object before an error, unless the error has it already. It returns nil for nil.
func naming(name string, err error) error {
	if objects.IsURL(name) {
		name, _, _ = strings.Cut(name, "?")
	}
	if err == nil || strings.Contains(err.Error(), name+": ") {
		return err
	}
	return fmt.Errorf("%s: %w", name, err)
}

// readInfo is like ReadInfo, but uses the settings and the keys of a.
func (a *Access) readInfo(ctx context.Context, name string) (Info, error) {
	r, size, err := a.Open(ctx, name)
	if err != nil {
		return Info{}, err
	}
	defer func() { _ = r.Close() }() // it was only read
	head, _, err := peek(r)
	if err != nil {
		return Info{}, naming(name, err)
	}
	info, err := parseInfo(head, "")
	info.Path, info.Size = name, size
	return info, naming(name, err)
}

// readLabel returns the id of the cluster that an encrypted backup names in its header, which can be read without a key. It returns
// "" for any other file.
func readLabel(path string) string {
	s, err := new(Access).openStored(context.Background(), path)
	if err != nil {
		return ""
	}
	_ = s.Close() // it was only read
	return encryption.ReadLabel(s.head)
}

// Verify reads an RDB file of any version, which Open must be able to open. It returns an error unless the file is complete and
// undamaged, and has the keys of all slots.
func (a *Access) Verify(ctx context.Context, name string) error {
	r, _, err := a.Open(ctx, name)
	if err != nil {
		return err
	}
	err = snapshot.VerifyAny(r)
	_ = r.Close() // it was only read
	if err != nil {
		return naming(name, err)
	}
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return nil // a pipe cannot be read again
	}
	r, _, err = a.Open(ctx, name)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }() // it was only read
	if hasOnlySomeSlots(r) {
		return fmt.Errorf("%s: it is undamaged, but has only the keys of one group of a spread cluster: "+
			"take a backup with `redraft backup`", name)
	}
	return nil
}
