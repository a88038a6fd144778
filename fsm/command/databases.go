package command

// DatabaseSpec says which databases a command uses apart from the selected one, for the rules of ACLs. The zero value means none.
type DatabaseSpec struct {
	All bool // the command uses every database

	// First and Last are the indexes of the arguments that are numbers of databases. Last is -1 for the last argument.
	First, Last int

	// Option, if set, is a word in upper case. Only arguments that follow it are such numbers.
	Option string
}

// Indexes returns the indexes of the arguments that name databases. args may have any length.
func (d DatabaseSpec) Indexes(args [][]byte) (indexes []int) {
	for i := d.First; i > 0 && i < len(args) && (d.Last < 0 || i <= d.Last); i++ {
		if d.Option == "" || IsWord(args[i-1], d.Option) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}
