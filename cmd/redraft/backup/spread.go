package backup

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/snapshot"
)

// The backup of a sharded cluster is made of snapshots of its groups.
//
//  1. Each snapshot is taken after the backup has started, and records which slots its group owned at that moment. It therefore has all
//     writes to those slots that were acknowledged before the backup started.
//  2. A slot that moves in the meantime may be in two snapshots, or in none. If no snapshot has it, the group that owns it by then is
//     asked for another snapshot.
//  3. Each slot is copied from the newest snapshot that owns it. A snapshot may also contain keys of slots that its group did not own,
//     which are skipped.
//  4. If the groups have had transactions together, the snapshots must be a consistent cut (fsm.Settle). If they are not, all of them are
//     taken again. The transactions that are pending in the cut are finished while the backup is written (settle.go).

const (
	// collect gives up after collectRounds rounds of asking groups for snapshots, or once collectFailures rounds have failed.
	collectRounds   = 20
	collectFailures = 3
	// It also gives up when the snapshots have not been a consistent cut collectCuts times.
	collectCuts = 8
	// collectPause is the pause after the first round. It grows with each round.
	collectPause = 50 * time.Millisecond
	// copyBuffer is the size of the read buffer while a snapshot is copied.
	copyBuffer = 1 << 20
)

// A groupSnapshot is a snapshot of one group, whose first auxiliary fields have been read.
type groupSnapshot struct {
	file   io.Closer
	size   int64
	source struct{ io.Reader } // the input of reader, wrapped so that copyTo can insert a buffer later
	reader *snapshot.Reader
	next   snapshot.Entry // the first entry that is not an auxiliary field

	fields [][2]string // the auxiliary fields that a backup keeps
	clock  int64
	index  uint64
	group  int
	owned  slots.Set
	moves  *fsm.Ownership // nil if the group has never taken part in a move
	used   slots.Set      // the slots that the backup takes from this snapshot

	only    *fsm.Unsettled // if not nil, it takes only the keys of these transactions
	extract *extract       // nil unless readTransactions has found the group's state of transactions
}

// readHead reads the auxiliary fields at the beginning of a snapshot.
func readHead(r io.Reader) (*groupSnapshot, error) { return scanHead(r, func(string, []byte) {}) }

// scanHead is like readHead, but also passes each field to visit, which must not keep the value.
func scanHead(r io.Reader, visit func(name string, value []byte)) (p *groupSnapshot, err error) {
	p = &groupSnapshot{owned: slots.All()}
	p.source.Reader = r
	p.reader = snapshot.NewReader(&p.source, snapshot.Limits{String: math.MaxInt})
	p.reader.AcceptModules(func(snapshot.ModuleID) bool { return true }) // their values are only copied
	for {
		p.next, err = p.reader.Next()
		if err != nil || p.next.Op != snapshot.OpAux {
			return p, err
		}
		name := string(p.next.Key)
		visit(name, p.next.Value)
		switch {
		case name == auxOwnership:
			o, err := ownership.Decode(p.next.Value)
			if err != nil {
				return p, err
			}
			p.group, p.owned, p.moves = o.Group, o.Owned, o
		case name == auxIndex:
			p.index, _ = strconv.ParseUint(string(p.next.Value), 10, 64) // as below
		case name == auxClock:
			p.clock, _ = strconv.ParseInt(string(p.next.Value), 10, 64) // the error is ignored: a corrupt value fails the checksum later
		}
		if name == auxIndexes || (p.group == 0 && keepsField(name)) {
			p.fields = append(p.fields, [2]string{name, string(p.next.Value)})
		}
	}
}

// auxIndexes holds the definitions of search indexes. Every group has them, so they survive in an export without group 0.
const auxIndexes = "redraft-indexes"

// auxIndexContent begins the contents of the indexes, which may take gigabytes. They follow auxOwnership.
const auxIndexContent = "redraft-index-content"

// keepsField reports whether an auxiliary field of group 0 is copied into the backup of a sharded cluster.
func keepsField(name string) bool {
	suffix, isRedraft := strings.CutPrefix(name, "redraft-")
	kept := []string{"format", "index", "term", "clock", "seed", "level", "library", "script", "source"}
	return !isRedraft || slices.Contains(kept, suffix) || strings.HasPrefix(suffix, "parameter-") || strings.HasPrefix(suffix, "user-")
}

// IsOfOneGroup reports whether a file has only some slots: it is the snapshot of one group, or an incomplete export. It returns false if
// the file cannot be read.
func IsOfOneGroup(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // it was only read
	return hasOnlySomeSlots(f)
}

// hasOnlySomeSlots is like IsOfOneGroup, for the content of a file.
func hasOnlySomeSlots(r io.Reader) bool {
	rd := snapshot.NewReader(r, snapshot.Limits{String: math.MaxInt})
	for {
		e, err := rd.Next()
		if err != nil || e.Op != snapshot.OpAux || string(e.Key) == auxIndexContent {
			return false
		}
		if string(e.Key) == auxOwnership {
			o, err := ownership.Decode(e.Value)
			return err == nil && (o.Group != 0 || o.Owned != slots.All())
		}
	}
}

// groupSnapshots are the snapshots of one backup, the newest first.
type groupSnapshots []*groupSnapshot

func (all groupSnapshots) close() {
	for _, p := range all {
		_ = p.file.Close() // it was only read
	}
}

// assign gives each slot to a snapshot, and returns the slots that no snapshot owns.
func (all groupSnapshots) assign() (missing slots.Set) {
	missing = slots.All()
	for _, p := range all {
		p.used = p.owned.Intersect(missing)
		missing = missing.Minus(p.used)
	}
	return missing
}

// assignMoving gives missing slots to a snapshot that has given them away, if their target's snapshot has not taken them. Nobody
// can write to them in between. It returns the slots that are still missing.
func (all groupSnapshots) assignMoving(missing slots.Set) slots.Set {
	for _, p := range all {
		if p.moves == nil || p.moves.Stage != ownership.Given {
			continue
		}
		a := p.moves.Outgoing
		if target := all.find(a.To); target != nil && target.moves != nil && !mayHaveTaken(target.moves, a) {
			p.used = p.used.Union(a.Slots.Intersect(missing))
			missing = missing.Minus(a.Slots)
		}
	}
	return missing
}

// root returns the newest snapshot of group 0, or nil.
func (all groupSnapshots) root() *groupSnapshot { return all.find(0) }

// find returns the newest snapshot of a group, or nil.
func (all groupSnapshots) find(group int) *groupSnapshot {
	if i := slices.IndexFunc(all, func(p *groupSnapshot) bool { return p.group == group }); i >= 0 {
		return all[i]
	}
	return nil
}

// openSpread is like Open, but for a sharded cluster. The size is an estimate: that of all snapshots. Their pending transactions may add to it.
func (s *Service) openSpread(ctx context.Context, cluster string) (io.ReadCloser, int64, error) {
	ctx, cancel := context.WithCancel(ctx)
	all, err := s.collect(ctx)
	if err != nil {
		all.close()
		cancel()
		return nil, 0, err
	}
	size := int64(infoBytes)
	for _, p := range all {
		size += p.size
	}
	r, w := io.Pipe()
	context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
	go func() {
		defer all.close()
		var err error
		defer func() { w.CloseWithError(err) }()
		defer panics.Catch(s.options.Fatal, &err)
		err = all.write(w, cluster)
	}()
	return merged{r, cancel}, size, nil
}

// merged reads the backup of a sharded cluster.
type merged struct {
	io.Reader
	cancel context.CancelFunc
}

func (m merged) Close() error {
	m.cancel()
	return nil
}

// collect opens snapshots until they cover all slots. The caller must close them, even after an error.
func (s *Service) collect(ctx context.Context) (all groupSnapshots, err error) {
	missing := slots.All()
	for round, failures, cuts := 1, 0, 0; ; round++ {
		m := s.options.Map()
		if m.IsRestoring() {
			return all, errors.New("the keys of the cluster are still being restored: try again later")
		}
		if lost := m.Unsalvaged(); len(lost) > 0 {
			return all, fmt.Errorf("the groups %v are abandoned: finish with RAFT SALVAGE first", lost)
		}
		fresh, err := s.openSnapshots(ctx, groupsToAsk(m, missing, all.root() == nil))
		all = append(fresh, all...)
		missing = all.assignMoving(all.assign())
		root := all.root()
		all = slices.DeleteFunc(slices.Clone(all), func(p *groupSnapshot) bool {
			unused := p.used.IsEmpty() && p != all.find(p.group)
			if unused {
				groupSnapshots{p}.close()
			}
			return unused
		})
		if err != nil {
			failures++
		}
		complete := missing.IsEmpty() && root != nil
		if complete && all.isConsistent() {
			return all, nil
		}
		if complete {
			all.close()
			all, missing = nil, slots.All()
			cuts++
		}
		switch {
		case cuts == collectCuts:
			return all, errors.New("the snapshots of the groups do not fit together, probably because they begin more than a second apart: " +
				"try again when the nodes are less busy")
		case failures == collectFailures:
			return all, err
		case round == collectRounds:
			return all, fmt.Errorf("no group has owned the slots %s for some time: see RAFT MOVES", missing.String())
		}
		select {
		case <-time.After(time.Duration(round) * collectPause):
		case <-ctx.Done():
			return all, ctx.Err()
		}
	}
}

// groupsToAsk returns the numbers of the groups that own any of the wanted slots. If needsRoot is set, it always includes group 0.
func groupsToAsk(m *clustermap.Map, wanted slots.Set, needsRoot bool) (numbers []int) {
	for i := range m.Groups {
		g := &m.Groups[i]
		ownsWanted := !g.Slots.Intersect(wanted).IsEmpty()
		if ownsWanted || (needsRoot && g.Number == 0) {
			numbers = append(numbers, g.Number)
		}
	}
	return numbers
}

// openSnapshots asks groups for snapshots, all in parallel. It returns the snapshots that it got, even after an error.
func (s *Service) openSnapshots(ctx context.Context, numbers []int) (groupSnapshots, error) {
	opened := make(groupSnapshots, len(numbers))
	errs := make([]error, len(numbers))
	if align := s.options.AlignGroups; align != nil {
		done := align(ctx, numbers)
		defer done()
	}
	var running sync.WaitGroup
	for i, number := range numbers {
		running.Go(func() {
			defer panics.Catch(s.options.Fatal, &errs[i])
			opened[i], errs[i] = s.openSnapshot(ctx, number)
			if errs[i] != nil {
				errs[i] = fmt.Errorf("group %d gives no snapshot: %v", number, errs[i])
			}
		})
	}
	running.Wait()
	return slices.DeleteFunc(opened, func(p *groupSnapshot) bool { return p == nil }), errors.Join(errs...)
}

func (s *Service) openSnapshot(ctx context.Context, number int) (*groupSnapshot, error) {
	file, size, err := s.options.OpenGroup(ctx, number)
	if err != nil {
		return nil, err
	}
	p, err := readTransactions(file)
	if err == nil && p.group != number {
		err = fmt.Errorf("the snapshot is that of group %d", p.group)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	p.file, p.size = file, size
	return p, nil
}

// write writes the backup. The backup has the auxiliary fields and the functions of group 0, and the latest clock of all snapshots. If
// group 0 is missing, the first snapshot takes its place. extraFields are written as further auxiliary fields.
func (all groupSnapshots) write(w io.Writer, cluster string, extraFields ...[2]string) error {
	out, err := all.writeUnheld(w, cluster, extraFields...)
	if err != nil {
		return err
	}
	if _, err := all.settle(); err != nil { // nothing is broken, because collect has all participants
		return err
	}
	return all.writeSettled(out)
}

// writeUnheld is the first step of write. It writes everything but the keys that pending transactions hold.
func (all groupSnapshots) writeUnheld(w io.Writer, cluster string, extraFields ...[2]string) (*snapshot.Writer, error) {
	root := cmp.Or(all.root(), all[0])
	clock := int64(0)
	groups := map[int]bool{}
	for _, p := range all {
		clock = max(clock, p.clock)
		groups[p.group] = true
	}
	checked := &checkedWriter{Writer: w}
	out := snapshot.NewWriter(checked)
	out.Header()
	out.Aux(auxCluster, []byte(cluster))
	out.Aux(auxGroups, strconv.AppendInt(nil, int64(len(groups)), 10))
	for _, field := range slices.Concat(extraFields, root.fields) {
		if field[0] == auxClock {
			field[1] = strconv.FormatInt(clock, 10)
		}
		out.Aux(field[0], []byte(field[1]))
	}
	others := slices.DeleteFunc(slices.Clone(all), func(p *groupSnapshot) bool { return p == root })
	for _, p := range append(groupSnapshots{root}, others...) {
		if err := p.copyTo(out, p == root, checked); err != nil {
			// Not %w, so that the reader of the backup cannot mistake a wrapped io.EOF for the end of the backup.
			return nil, fmt.Errorf("the snapshot of group %d: %v", p.group, err)
		}
	}
	return out, nil
}

// keeps reports whether the backup takes a key of database 0 from this snapshot.
func (p *groupSnapshot) keeps(key []byte) bool {
	return p.used.Has(int(command.Slot(key))) && (p.only == nil || p.only.Holds(key))
}

// checkedWriter remembers the error of a writer.
type checkedWriter struct {
	io.Writer
	err error
}

func (c *checkedWriter) Write(p []byte) (n int, err error) {
	n, c.err = c.Writer.Write(p)
	return n, c.err
}

// copyTo copies the keys of the slots in p.used. With isRoot, it also copies the functions and the databases other than 0. It stops as soon
// as dest, the writer underneath out, fails. Keys that pending transactions hold go to p.extract instead.
func (p *groupSnapshot) copyTo(out *snapshot.Writer, isRoot bool, dest *checkedWriter) (err error) {
	p.source.Reader = bufio.NewReaderSize(p.source.Reader, copyBuffer)
	defer func() { p.source.Reader = nil }()
	db := 0
	var keyOut *snapshot.Writer // where the last key has gone; nil if it was skipped
	for e := p.next; dest.err == nil; {
		switch {
		case e.Op == snapshot.OpEOF: // Next has compared the checksum
			return nil
		case e.Op == snapshot.OpFunction2:
			if isRoot {
				out.Function(e.Value)
			}
			if p.extract != nil {
				p.extract.out.Function(e.Value)
			}
		case e.Op == snapshot.OpSelectDB:
			db = e.DB
			out.SelectDB(db)
		case e.Op == snapshot.OpAux && keyOut != nil: // it belongs to the key before it
			keyOut.Aux(string(e.Key), e.Value)
		case e.Op == snapshot.OpKey:
			switch {
			case db != 0 && !isRoot, db == 0 && !p.keeps(e.Key):
				keyOut = nil
			case db == 0 && p.extract != nil && p.extract.unsettled.Holds(e.Key):
				keyOut = p.extract.out
			default:
				keyOut = out
			}
			err = p.reader.CopyKey(e, keyOut)
		}
		if err == nil {
			e, err = p.reader.Next()
		}
		if err != nil {
			return err
		}
	}
	return dest.err
}
