// Package capture turns what entries do to keys into the records of the change feed (package changefeed).
//
// A change has commands that name one key, and that a current Redis can apply whatever its clock shows. Handlers declare nothing for the
// feed. For each key that a command has changed, the Recorder takes the first of these that exists:
//
//  1. The command without its dependence on clocks and random numbers (call.Replicator), if each result names one key. SPOP becomes SREM.
//  2. The effects that the handler states for moves of slots (call.Effects). LMOVE becomes a pop and a push.
//  3. The whole value, as after RENAME. That is always right, so a new command needs nothing to appear in the feed.
//
// Recording copies no long word (call.Commands). From feature level 12 on, if one command turns into many commands, they are recorded as
// several changes while it runs (RecordEarly). So the feed needs little memory, however much a command does.
//
// The Extent says which part of the feed is kept. It is replicated state, so a cursor that is too old on one node is too old on all.
package capture
