package backup

import (
	"errors"
	"path/filepath"
	"slices"

	"github.com/redraftdb/redraft/cmd/redraft/internal/encryption"
)

// A lockedFile is an encrypted backup that none of the given keys can decrypt.
type lockedFile struct {
	path    string
	cluster string // from the file's label; empty if it has none
	err     error
}

func isLocked(err error) bool {
	return errors.Is(err, encryption.ErrNoKey) || errors.Is(err, encryption.ErrWrongKey)
}

// addLocked records a locked file. Its cluster counts as found, so that a missing key does not make a restore pick another cluster.
func (f *finder) addLocked(path string, err error) {
	file := lockedFile{path, readLabel(path), err}
	if file.cluster != "" {
		f.filesOf(file.cluster)
	}
	f.locked = append(f.locked, file)
}

// checkLocked reports the locked files of the cluster like damaged ones. It returns an error if such a file may be newer than everything
// else, because a restore would then lose writes only for want of a key.
func (c *Catalog) checkLocked(locked []lockedFile) error {
	root := c.groups[0]
	for _, file := range locked {
		if file.cluster != "" && file.cluster != c.Cluster {
			continue
		}
		name, inSeries := parseSeriesName(filepath.Base(file.path))
		isNewer := func(base Info) bool {
			other, _ := parseSeriesName(filepath.Base(base.Path)) // its time is zero if the backup was not scheduled
			return base.Time.After(name.began) || other.began.After(name.began)
		}
		isDecryptedCopy := func(base Info) bool { return filepath.Base(base.Path)+encryption.Suffix == filepath.Base(file.path) }
		hasSubstitute := slices.ContainsFunc(root.bases, isDecryptedCopy) || (inSeries && slices.ContainsFunc(root.bases, isNewer))
		superseded := len(root.histories) > 0 || hasSubstitute
		if !superseded {
			return file.err
		}
		c.damaged = append(c.damaged, file.err)
	}
	return nil
}
