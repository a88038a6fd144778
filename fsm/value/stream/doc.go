// Package stream implements Redis' streams: entries in the order of their IDs, and consumer groups that read them.
//
//	Stream
//	├── nodes, by ID                 listpacks of up to about a hundred entries
//	├── idempotent producers         the messages that XADD recognises as duplicates
//	└── groups, by name              what a group has read, and
//	    ├── pending entries, by ID   delivered but not acknowledged, each with its consumer
//	    └── consumers, by name       each with the IDs of its pending entries
//
// Nodes, groups, consumers and pending entries are in B-trees that are copied on write, so that a snapshot can read a
// stream while it changes (see value.Large). Unlike other values, a stream without entries is not deleted, because it
// still has its last ID and its groups.
package stream
