// Package components lists the features of the state machine.
//
// Each component is one folder, below this one or below fsm/internal/types, and one line in [All]. machine.Component says what a component
// may declare, and CONTRIBUTING.md shows how to add one.
package components

import (
	"slices"
	"sync"

	"github.com/redraftdb/redraft/fsm/internal/components/crossgroup"
	"github.com/redraftdb/redraft/fsm/internal/components/databases"
	"github.com/redraftdb/redraft/fsm/internal/components/evictions"
	"github.com/redraftdb/redraft/fsm/internal/components/feed"
	"github.com/redraftdb/redraft/fsm/internal/components/messages"
	"github.com/redraftdb/redraft/fsm/internal/components/moves"
	"github.com/redraftdb/redraft/fsm/internal/components/replicas"
	"github.com/redraftdb/redraft/fsm/internal/components/scripting"
	"github.com/redraftdb/redraft/fsm/internal/components/source"
	"github.com/redraftdb/redraft/fsm/internal/components/tickets"
	"github.com/redraftdb/redraft/fsm/internal/components/tokens"
	"github.com/redraftdb/redraft/fsm/internal/components/topology"
	"github.com/redraftdb/redraft/fsm/internal/components/tracking"
	"github.com/redraftdb/redraft/fsm/internal/components/transactions"
	"github.com/redraftdb/redraft/fsm/internal/components/uploads"
	"github.com/redraftdb/redraft/fsm/internal/components/users"
	"github.com/redraftdb/redraft/fsm/internal/components/waiting"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/settings"
	"github.com/redraftdb/redraft/fsm/internal/types/bloom"
	"github.com/redraftdb/redraft/fsm/internal/types/cms"
	"github.com/redraftdb/redraft/fsm/internal/types/cuckoo"
	"github.com/redraftdb/redraft/fsm/internal/types/hash"
	"github.com/redraftdb/redraft/fsm/internal/types/json"
	"github.com/redraftdb/redraft/fsm/internal/types/keys"
	"github.com/redraftdb/redraft/fsm/internal/types/list"
	"github.com/redraftdb/redraft/fsm/internal/types/search"
	"github.com/redraftdb/redraft/fsm/internal/types/set"
	"github.com/redraftdb/redraft/fsm/internal/types/streams"
	"github.com/redraftdb/redraft/fsm/internal/types/strings"
	"github.com/redraftdb/redraft/fsm/internal/types/suggestions"
	"github.com/redraftdb/redraft/fsm/internal/types/tdigest"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries"
	"github.com/redraftdb/redraft/fsm/internal/types/topk"
	"github.com/redraftdb/redraft/fsm/internal/types/vectorset"
	"github.com/redraftdb/redraft/fsm/internal/types/zset"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// All returns the components of a machine.
//
// Their order is part of the stored formats: snapshots and the shared state have the components' sections in this order, and the machine
// also calls their hooks in this order. So never reorder the list. Append a new component, unless it has the hook Share: then it must
// precede search.
func All() []machine.Component {
	return []machine.Component{
		{Name: "keys", Commands: keys.Commands},
		{Name: "strings", Commands: strings.Commands},
		{Name: "hash", Commands: hash.Commands},
		{Name: "list", Commands: list.Commands},
		{Name: "set", Commands: set.Commands},
		{Name: "zset", Commands: zset.Commands},
		{Name: "streams", Commands: streams.Commands},
		bloom.Component(),
		json.Component(),
		databases.Component(),
		evictions.Component(),
		users.Component(),
		topology.Component(),
		messages.Component(),
		replicas.Component(),
		feed.Component(),
		moves.Component(),
		source.Component(),
		waiting.Component(),
		scripting.Component(),
		uploads.Component(),
		tokens.Component(),
		transactions.Component(),
		search.Component(),
		tracking.Component(),
		crossgroup.Component(),
		tickets.Component(),
		cuckoo.Component(),
		cms.Component(),
		topk.Component(),
		tdigest.Component(),
		timeseries.Component(),
		vectorset.Component(),
		suggestions.Component(),
	}
}

// Catalog returns the catalog of All, which all machines share.
func Catalog() *machine.Catalog { return sharedCatalog() }

var sharedCatalog = sync.OnceValue(func() *machine.Catalog { return NewCatalog(All()) })

// NewCatalog returns a catalog of components. It panics if a command is declared wrongly, which every test notices.
func NewCatalog(components []machine.Component) *machine.Catalog {
	catalog, err := machine.NewCatalog(components, Parameters(components))
	if err != nil {
		panic(err)
	}
	return catalog
}

// Parameters returns new declarations of the replicated parameters of the core and of components, in snapshot order.
func Parameters(components []machine.Component) []*parameter.Spec {
	specs := settings.Core()
	for i := range components {
		if declare := components[i].Parameters; declare != nil {
			specs = append(specs, declare()...)
		}
	}
	order := releasedOrder()
	rank := func(spec *parameter.Spec) int {
		if i := slices.Index(order, spec.Name); i >= 0 {
			return i
		}
		return len(order)
	}
	slices.SortStableFunc(specs, func(a, b *parameter.Spec) int { return rank(a) - rank(b) })
	return specs
}
