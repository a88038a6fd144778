package encryption

import (
	"net/url"
	"slices"
	"strings"

	"filippo.io/age"
)

// labelStanza is the type of the header stanza that holds a label. Programs that read age files skip stanzas that they do not know.
const labelStanza = "redraft-backup"

// WithLabel returns recipients whose Encrypt writes a label, which must not be empty, into the header. Anybody can read it, with
// ReadLabel. That lets a node that has no private key recognize its own files.
func (r Recipients) WithLabel(label string) Recipients {
	if r.IsEmpty() {
		return r
	}
	keys := slices.Clone(r.keys)
	keys[0] = labeling{keys[0], label}
	return Recipients{keys}
}

// labeling adds a label to the stanzas of a recipient. It is not a recipient of its own, because age would not allow that beside
// post-quantum keys.
type labeling struct {
	age.Recipient
	label string
}

// WrapWithLabels implements age.RecipientWithLabels. The labels of that interface are unrelated: they say which keys can be combined.
func (l labeling) WrapWithLabels(fileKey []byte) (stanzas []*age.Stanza, kinds []string, err error) {
	if r, ok := l.Recipient.(age.RecipientWithLabels); ok {
		stanzas, kinds, err = r.WrapWithLabels(fileKey)
	} else {
		stanzas, err = l.Wrap(fileKey)
	}
	label := &age.Stanza{Type: labelStanza, Args: []string{url.QueryEscape(l.label)}}
	return append(stanzas, label), kinds, err
}

// ReadLabel returns the label in the beginning of an encrypted file, or "". The label is authenticated only when the file is decrypted.
func ReadLabel(start []byte) string {
	header, _, complete := strings.Cut(string(start), "\n---")
	_, rest, found := strings.Cut(header, "\n-> "+labelStanza+" ")
	if !complete || !found || !strings.HasPrefix(header, magic) {
		return ""
	}
	escaped, _, _ := strings.Cut(rest, "\n")
	label, _ := url.QueryUnescape(escaped) // it is empty after an error
	return label
}
