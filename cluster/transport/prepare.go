package transport

import (
	"slices"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
)

// prepare fills in and trims a message from raft before it is sent. If it returns an error, the message must not be sent.
func (s *sender) prepare(args *raft.AppendEntriesRequest) (err error) {
	for i, bytes := 0, 0; s.options.Fill != nil && i < len(args.Entries); i++ {
		if bytes > maxAppendBytes*3/4 { // a further entry of 1 MiB would be read, and then dropped by limit
			args.Entries = slices.Delete(args.Entries, i, len(args.Entries))
			break
		}
		args.Entries[i], err = s.options.Fill(args.Entries[i])
		if err != nil {
			return err
		}
		bytes += len(args.Entries[i].Data)
	}
	if s.silenced.Load() || slices.ContainsFunc(args.Entries, entry.IsUnreadable) {
		return errSilenced
	}
	if err := s.checkTerm(args.Term); err != nil {
		return err
	}
	limit(args, s.storage.DurableIndex())
	s.noteEntries(args)
	return nil
}

// limit cuts a message down to maxAppendBytes, but keeps at least one entry. It also caps the commit index at the message's last entry, and
// at the last durable entry of this node. raft checks afterwards which entries the message held, and sends the rest next.
func limit(args *raft.AppendEntriesRequest, durable uint64) {
	bytes := 0
	for i, e := range args.Entries {
		bytes += len(e.Data)
		if i > 0 && bytes > maxAppendBytes {
			clear(args.Entries[i:])
			args.Entries = args.Entries[:i]
			break
		}
	}
	if args.LeaderCommitIndex == 0 {
		return
	}
	args.LeaderCommitIndex = min(args.LeaderCommitIndex, lastOf(args), durable)
}
