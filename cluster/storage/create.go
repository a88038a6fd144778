package storage

// Create makes the stores of a group in dir: an empty log, and a term with a vote in it for the candidate at an address. A
// term of 0 is not written, and neither is the vote then.
func Create(dir string, o Options, term uint64, candidate string) error {
	stable, err := OpenStableOn(o.Disk, dir, o.Fatal)
	if err != nil {
		return err
	}
	if term != 0 {
		err = stable.setVote(term, candidate)
	}
	if closed := stable.Close(); err == nil {
		err = closed
	}
	if err != nil {
		return err
	}
	log, err := OpenLog(dir, o)
	if err != nil {
		return err
	}
	if err := log.Close(); err != nil {
		return err
	}
	return o.Disk.Sync(dir)
}
