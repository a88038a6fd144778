// Package capture turns what entries do to keys into the records of the change feed (package changefeed).
//
// A change consists of commands that each name one key, and that a current Redis can apply regardless of its clock. Handlers need not
// declare anything for the feed. For each key that a command has changed, the Recorder takes the first of these that exists:
//
//  1. The commands sent to replicas (call.Replicator), which do not depend on clocks or random numbers, provided that each names one key.
//     SPOP becomes SREM.
//  2. The effects that the handler states for moves of slots (call.Effects). LMOVE becomes a pop and a push.
//  3. The whole value, as after RENAME. That is always correct, so a new command appears in the feed without any extra code.
//
// Recording never copies a long argument (see call.Commands). From feature level 12 on, if one command turns into many commands, they are
// recorded as several changes while it runs (RecordEarly). So the feed needs little memory, however much a command does.
//
// The Extent says which part of the feed is kept. It is replicated state, so a cursor that is too old on one node is too old on all.
package capture
