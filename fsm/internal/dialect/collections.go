package dialect

// Collections has the differences in lists and sets.
type Collections struct{}

var collections70 = Collections{}

var collections86 = Collections{}
