// Package access keeps rights that were taken away from coming back, or from lasting.
//
// The users are replicated state, and each command is checked against them. These things escape that check:
//
//   - A node that restarts has only the users of its last snapshot, until a leader tells it which later entries are committed. A [Record]
//     keeps the newest users that the node has applied in a file of their own.
//   - Some commands go on after they were checked, such as BLPOP and MONITOR. [Grants] remembers them, so that they can be checked again.
//   - What happens outside the log may reach a client before its node has applied a change of the users. A [Holdback] delays it.
//   - Editing the configuration does not change the users. [Logins] notices when an operator relies on such an edit.
package access
