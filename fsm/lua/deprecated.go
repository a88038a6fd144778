package lua

// Answer is an earlier name of a type.
//
// Deprecated: Use [CommandReply].
type Answer = CommandReply

// Answered is an earlier name of a constant.
//
// Deprecated: Use [Replied].
const Answered = Replied

// StepsASecond is an earlier name of a constant.
//
// Deprecated: Use [StepsPerSecond].
const StepsASecond = StepsPerSecond

// Same reports whether another script has the same source.
//
// Deprecated: Use [Script.SHA].
func (s *Script) Same(o *Script) bool { return s.SHA == o.SHA }
