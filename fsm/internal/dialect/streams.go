package dialect

// Streams has the differences in the commands on streams.
type Streams struct{}

var streams70 = Streams{}

var streams86 = Streams{}
