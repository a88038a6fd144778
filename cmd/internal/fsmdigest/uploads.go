package main

import (
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// upload proposes the next item of the upload in progress, or prepares a new upload. Some parts get lost, and some are proposed twice.
func (n *node) upload() {
	if len(n.parts) == 0 {
		n.prepareUpload()
		return
	}
	part := n.parts[0]
	if !n.oneIn(30) {
		n.proposeAll(part)
		n.record(topicCalls, "has-part", n.machine.HasPart(part))
	}
	if !n.oneIn(30) {
		n.parts = n.parts[1:]
	}
}

func (n *node) prepareUpload() {
	m := n.machine
	if !m.HasLevel(fsm.LevelMigration) {
		return
	}
	id := fmt.Sprint("upload-", n.unique())
	c := n.expand(n.oneOf("SET <string> <long>", "RPUSH <list> <long>", "HSET <hash> field:0 <long>", "PUBLISH news <long>", "DEL <long>"))
	whole := logitem.Draft{Header: n.header(c), Args: c.args}
	switch n.IntN(6) {
	case 0:
		whole = fsm.DraftTransaction(n.author(), nil, []logitem.Draft{whole})
	case 1:
		whole.Args = n.script(c, false).args
		whole = fsm.DraftScript(n.randomUser(), whole)
	case 2:
		if m.HasLevel(fsm.LevelOnce) {
			token := n.newToken(c)
			whole = token.Draft(n.oneIn(2), whole)
		}
	}

	if n.oneIn(2) {
		parts, finalItem := fsm.Split(id, whole.Encode(), 1024<<n.IntN(3))
		n.parts = append(slices.Collect(parts), finalItem)
	} else {
		u := m.NewUpload(id, whole)
		n.parts = slices.Collect(u.Parts)
		watched, _ := m.Vouch(&n.clients.watcher)
		n.parts = append(n.parts, u.Last(watched))
		n.record(topicCalls, "incomplete", u.IsIncomplete(fsm.UploadIncomplete))
	}
	switch n.IntN(30) {
	case 0:
		n.parts = slices.Insert(n.parts, 1, fsm.DropParts(id))
	case 1:
		_, wrongChecksum := fsm.Split(id, make([]byte, 2000), 1024)
		n.parts[len(n.parts)-1] = wrongChecksum
	}
}

// proposeInParts applies an item as an upload with small parts, and returns the last reply as propose does.
func (n *node) proposeInParts(whole []byte) (answer string) {
	id := fmt.Sprint("upload-", n.unique())
	err := n.machine.ProposeInParts(id, whole, max(1024, len(whole)/2), func(item []byte) error {
		answer = n.propose(item)
		return nil
	})
	must(err)
	return answer
}

// overfillUploads begins two uploads that together exceed max-upload-bytes, and a third that exceeds it on its own. They are left to
// expire.
func (n *node) overfillUploads() {
	setParameter(n, "max-upload-bytes 1mb")
	for _, size := range []int{600_000, 600_000, 1_100_000} {
		parts, _ := fsm.Split(fmt.Sprint("upload-", n.unique()), make([]byte, size), 1024)
		for part := range parts {
			n.propose(part)
			break // propose only the first part
		}
	}
}
