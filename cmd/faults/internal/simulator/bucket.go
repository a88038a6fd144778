package simulator

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/internal/workload"
	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/server/node"
)

// This file has the object store of a run with the workload "bucket", and restores the cluster from it.

const (
	storeAddr  = "127.0.1.1:9000"
	bucketName = "backups"
	bucketURL  = "s3://" + bucketName + "/cluster"
)

// storeEnvironment returns the environment variables of the store's clients.
func storeEnvironment(name string) string {
	return map[string]string{"AWS_ENDPOINT_URL": "http://" + storeAddr, "AWS_REGION": "us-east-1", "AWS_ACCESS_KEY_ID": "simulator",
		"AWS_SECRET_ACCESS_KEY": "simulator"}[name]
}

// A store is an S3 server in the simulated network.
type store struct {
	server  *http.Server
	backend http.Handler
	failing atomic.Int64 // the percentage of requests that fail
}

// startStore starts the store with an empty bucket.
func (w *world) startStore() error {
	listener, err := w.network.Host("store").Listen(context.Background(), "tcp", storeAddr)
	if err != nil {
		return err
	}
	storage := s3mem.New()
	s := &store{backend: gofakes3.New(storage, gofakes3.WithoutVersioning()).Server()}
	s.server = &http.Server{Handler: s, ErrorLog: log.New(io.Discard, "", 0)}
	w.store = s
	go func() { _ = s.server.Serve(listener) }() // it returns when the world is closed
	return storage.CreateBucket(bucketName)
}

// ServeHTTP executes a request. If the request fails, it is as likely to have been executed as not.
func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body) // gofakes3 would wait for the network with a mutex held, which stops simulated time
	fails := rand.Int64N(100) < s.failing.Load()
	if err != nil || (fails && rand.IntN(2) == 0) {
		panic(http.ErrAbortHandler)
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	s.backend.ServeHTTP(w, r)
	if fails {
		panic(http.ErrAbortHandler) // drops the rest of the reply
	}
}

func (w *world) newBucket() (workload.Workload, error) {
	access := &backup.Access{Getenv: storeEnvironment, Dial: w.network.Host("operator").DialContext}
	periods := func() ([][2]time.Time, error) {
		branches, err := access.ListBucket(context.Background(), bucketURL, func(error) {})
		var periods [][2]time.Time
		for _, b := range branches {
			if len(periods) > 0 && len(b.Periods) > 0 {
				return nil, fmt.Errorf("the cluster has begun a second branch: %+v", branches)
			}
			periods = append(periods, b.Periods...)
		}
		return periods, err
	}
	return &workload.Bucket{Disturb: func(percent int) { w.store.failing.Store(int64(percent)) }, Periods: periods,
		Restore: func(at time.Time) (*testbed.Node, error) { return w.restoreFromBucket(access, at) }}, nil
}

// restoreFromBucket implements workload.Bucket.Restore, as `redraft export` and --restore would.
func (w *world) restoreFromBucket(access *backup.Access, at time.Time) (*testbed.Node, error) {
	ctx := context.Background()
	catalog, err := access.FindInBucket(ctx, bucketURL, backup.BranchChoice{Time: at})
	if err != nil {
		return nil, err
	}
	defer catalog.Close()
	offline, err := node.NewOffline(node.Options{Network: w.network.Host("operator")})
	if err != nil {
		return nil, err
	}
	defer offline.Close()
	dir, err := os.MkdirTemp(w.dir, "rebuilt")
	if err != nil {
		return nil, err
	}
	var damage error
	rebuild := backup.Rebuild{Catalog: catalog, NewMachine: offline.NewMachine, Dir: dir, Applied: func(int, uint64, int64) {},
		Reading: func(_ backup.Info, r io.Reader, _ int64) io.Reader { return r }, Warn: func(err error) { damage = errors.Join(damage, err) }}
	state, err := rebuild.To(ctx, backup.Target{Time: at})
	if err == nil {
		err = errors.Join(state.Check(), damage)
	}
	if err != nil {
		return nil, err
	}
	path, err := state.Merge()
	if err != nil {
		return nil, err
	}
	m, err := w.startApart("from-"+filepath.Base(dir), path)
	if err != nil {
		return nil, err
	}
	w.paths.add(pathBucket)
	return m.node, nil
}
