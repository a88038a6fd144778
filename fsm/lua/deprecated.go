package lua

// Answer is the former name of a type.
//
// Deprecated: Use [CommandReply].
type Answer = CommandReply

// Answered is the former name of a constant.
//
// Deprecated: Use [Replied].
const Answered = Replied

// StepsASecond is the former name of a constant.
//
// Deprecated: Use [StepsPerSecond].
const StepsASecond = StepsPerSecond

// Same reports whether another script has the same source.
//
// Deprecated: Use [Script.SHA].
func (s *Script) Same(o *Script) bool { return s.SHA == o.SHA }
