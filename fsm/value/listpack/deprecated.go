package listpack

// Bytes returns the listpack as it is stored.
//
// Deprecated: Use the Listpack itself, which is a slice of bytes.
func (lp Listpack) Bytes() []byte { return lp }
