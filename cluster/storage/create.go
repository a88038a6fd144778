package storage

// Create makes the stores of a group in dir: an empty log, the given term, and a vote in that term for the candidate at the given address.
// If term is 0, neither the term nor the vote is written.
func Create(dir string, o Options, term uint64, candidate string) error {
	stable, err := OpenStableOn(o.Disk, dir, o.Fatal)
	if err != nil {
		return err
	}
	if term != 0 {
		err = stable.setVote(term, candidate)
	}
	closeErr := stable.Close()
	if err == nil {
		err = closeErr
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
