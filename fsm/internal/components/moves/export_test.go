package moves

// This file exports internals to the tests in package moves_test.

var KeysItem = keysItem

func (s *Sender) Ended() bool { return s.ended() }
