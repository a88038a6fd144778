package firstdata

import (
	"context"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/server/node/internal/setup"
)

// This file chooses the first data of nodes with bootstrap-expect. They all have the same flags, on every start. So --restore and
// backup-restore apply only to the node that the others have chosen to create the cluster, and only at that moment.

// Settings describes the settings that decide what a new cluster starts with, for cluster.Discovery.FirstData. It is empty if the cluster
// starts empty.
func Settings(o *setup.Options) string {
	if o.Restore != "" {
		return "--restore " + o.Restore
	}
	return bucketSettings(o.Config)
}

// ChooseAsFounder implements cluster.Discovery.ChooseFirstData.
func (f *Loader) ChooseAsFounder(ctx context.Context) (*cluster.FirstData, error) {
	if path := f.options.Restore; path != "" {
		return f.firstData(path)
	}
	return f.fromBucket(ctx)
}
