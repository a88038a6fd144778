// Package guarded keeps failures of the stores from crashing the process on a goroutine of hashicorp/raft, where nobody can recover.
//
// A panic in a store, or in a callback below it, stops the node and becomes an error. The library itself panics after two errors: if it
// cannot write its term (see Stable.SetUint64), and if it cannot read a committed entry (see Log.GetLog). It only logs all others.
package guarded
