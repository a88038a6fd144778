package state

import (
	"io"

	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/snapshot"
)

// ReleaseAtOnce is the number of memory cells that are freed in each step of releasing a view. A step runs under the lock.
const ReleaseAtOnce = 4096

// A View is the state as it was at one index. One goroutine may read it without the machine's lock, while entries are applied; see
// keyspace.View.
type View struct {
	Databases []NumberedView // without empty databases
	Keys      int64          // in all databases

	sections []Frozen // in the order of the snapshot, including the state's own fields
}

// A NumberedView is the view of a database, with the number that the database had. SWAPDB may have changed that number since.
type NumberedView struct {
	Number int
	*keyspace.View
}

// Freeze returns a view of the whole state. The caller holds the write lock.
func (st *State) Freeze() *View {
	v := new(View)
	v.sections = append(v.sections, Frozen{Save: st.headFields().save})
	v.addSections(st, true)
	v.sections = append(v.sections, Frozen{Save: st.clusterFields().save})
	v.addSections(st, false)
	for i, db := range st.Databases {
		if db.Stored() > 0 {
			v.Databases = append(v.Databases, NumberedView{i, db.Freeze()})
			v.Keys += int64(db.Stored())
		}
	}
	return v
}

func (v *View) addSections(st *State, beforeParameters bool) {
	for i := range st.schema.Sections {
		if s := &st.schema.Sections[i]; s.Freeze != nil && s.BeforeParameters == beforeParameters {
			v.sections = append(v.sections, s.Freeze(st))
		}
	}
}

// FreezeVisible returns a view that has only keys, and omits the hidden keys of slots that the group does not own. The caller holds the
// write lock.
func (st *State) FreezeVisible() *View {
	v := new(View)
	for i, db := range st.Databases {
		if db.Len() > 0 {
			v.Databases = append(v.Databases, NumberedView{i, db.FreezeVisible()})
			v.Keys += int64(db.Len())
		}
	}
	return v
}

// Write writes the view as an RDB file. What the RDB format cannot represent goes into auxiliary fields, which Redis ignores.
func (v *View) Write(w io.Writer) error {
	out := snapshot.NewWriter(w)
	out.Header()
	for _, s := range v.sections {
		if s.Save != nil {
			s.Save(out)
		}
	}
	for _, s := range v.sections {
		if s.SaveLibraries != nil {
			s.SaveLibraries(out)
		}
	}
	v.WriteKeys(out)
	return out.Close()
}

// WriteKeys writes the keys of all databases.
func (v *View) WriteKeys(out *snapshot.Writer) {
	for _, db := range v.Databases {
		out.SelectDB(db.Number)
		db.Write(out)
	}
}

// ReleaseSections releases everything but the databases. The caller holds the write lock.
func (v *View) ReleaseSections() {
	for _, s := range v.sections {
		if s.Release != nil {
			s.Release()
		}
	}
}

// ReleaseAll releases a view that was taken and read without giving up the write lock.
func (v *View) ReleaseAll() {
	for _, db := range v.Databases {
		for db.Release(ReleaseAtOnce) { // until nothing is left
		}
	}
	v.ReleaseSections()
}
