// Package guarded keeps failures of the stores from crashing the process on a goroutine of hashicorp/raft, where no caller can recover from
// a panic.
//
// A panic in a store, or in a callback that the store runs, stops the node and becomes an error. hashicorp/raft itself panics on two
// errors: when it cannot write its term (see Stable.SetUint64), and when it cannot read a committed entry (see Log.GetLog). It merely logs
// all other errors.
package guarded
