package reply

// ErrorCatcher is a Sink that keeps a reply only if it is an error. An error inside an aggregate, which a script may return, does not
// count. The zero value is ready for one reply.
type ErrorCatcher struct {
	discard
	Caught string // the text of the error; empty if the reply was not an error
	nested bool   // an aggregate has begun
}

// Error keeps the text, unless an aggregate has begun.
func (c *ErrorCatcher) Error(text string) {
	if !c.nested {
		c.Caught = text
	}
}

// Array notes that an aggregate begins.
func (c *ErrorCatcher) Array(int) { c.nested = true }

// Map notes that an aggregate begins.
func (c *ErrorCatcher) Map(int) { c.nested = true }

// Set notes that an aggregate begins.
func (c *ErrorCatcher) Set(int) { c.nested = true }

// Retract forgets the reply.
func (c *ErrorCatcher) Retract() { *c = ErrorCatcher{} }
