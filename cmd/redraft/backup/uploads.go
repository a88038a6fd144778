package backup

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cmd/redraft/internal/uploader"
)

// This file connects a Service to package uploader.

// AskBucket is the first byte of the requests that the nodes send each other about their uploads. Service.Answer answers them.
const AskBucket = 'B'

// BucketOptions configure a node's uploads to an object store. They also follow Options.LastDue and Options.KeepArchive.
type BucketOptions struct {
	// URL is the prefix in the store, such as s3://bucket/prefix. It is empty if nothing is uploaded.
	URL string
	// Interval returns how long an acknowledged write may wait for its upload.
	Interval func() time.Duration
	// DataDir is the node's data directory, and ClientAddr its address for clients.
	DataDir, ClientAddr string
}

// BucketStatus describes the uploads of the whole cluster, as far as a node knows.
type BucketStatus struct {
	Branch     string        // empty if it is not known
	Restorable time.Time     // the newest time to which the cluster can be restored; zero if there is none yet
	Age        time.Duration // the time since then, or since the node has started
	Err        error         // why uploads fail or are late, or nil
}

// bucketCluster adapts a cluster.Node to the interface uploader.Cluster.
type bucketCluster struct{ *cluster.Node }

func (c bucketCluster) Members() (all, voters []string) {
	for _, m := range c.Node.Members(0) {
		all = append(all, m.ID)
		if m.Voter {
			voters = append(voters, m.ID)
		}
	}
	return all, voters
}

func (c bucketCluster) Ask(ctx context.Context, id string, request []byte) ([]byte, error) {
	return c.AskSlow(ctx, id, append([]byte{AskBucket}, request...))
}

// startUploads starts the uploader, which has no groups yet.
func (s *Service) startUploads(n Node) error {
	o := &s.options
	member, ok := n.(*cluster.Node)
	if !ok {
		return errors.New("backup: uploads need a *cluster.Node")
	}
	recipients, err := o.Access.recipients()
	if err != nil {
		return err
	}
	store, err := o.Access.connect(o.Bucket.URL)
	if err != nil {
		return err
	}
	s.uploads.Store(uploader.Start(uploader.Options{
		Store: store, Recipients: recipients, Cluster: bucketCluster{member}, Addr: o.Bucket.ClientAddr, Dir: o.Bucket.DataDir, Disk: o.Disk,
		Interval: o.Bucket.Interval, Keep: o.KeepArchive, LastDue: o.LastDue, Map: o.Map, OpenBackup: s.openForUpload,
		Fatal: o.Fatal, Log: o.Log,
	}))
	return nil
}

// openForUpload implements uploader.Options.OpenBackup.
func (s *Service) openForUpload(ctx context.Context, group int) (uploader.Backup, error) {
	r, size, err := s.open(ctx, group, func() error { return nil })
	if err != nil {
		return uploader.Backup{}, err
	}
	head, content, err := peek(r)
	var info Info
	if err == nil {
		info, err = parseInfo(head, "")
	}
	if err != nil {
		return uploader.Backup{}, errors.Join(fmt.Errorf("reading the snapshot: %w", err), r.Close())
	}
	return uploader.Backup{ReadCloser: readCloser{content, r}, Size: size, Index: info.Index, Time: info.Time.UnixMilli()}, nil
}

// Answer answers a request of another node that begins with AskBucket.
func (s *Service) Answer(ctx context.Context, request []byte) ([]byte, error) {
	u := s.uploads.Load()
	if u == nil || len(request) == 0 {
		return nil, errors.New("this node uploads nothing: it is starting, or has no backup-url")
	}
	return u.Answer(ctx, request[1:])
}

// AbortUploads stops the uploads as a crash would, so that Close does not upload the last entries.
func (s *Service) AbortUploads() {
	if u := s.uploads.Load(); u != nil {
		u.Abort()
	}
}

// groupArchives are the archives of one group: in a directory, in a bucket, or both. The log keeps an entry until all of them have it.
type groupArchives []cluster.GroupArchive

// Archived implements cluster.Archive.
func (all groupArchives) Archived() (index uint64) {
	for i, a := range all {
		if archived := a.Archived(); i == 0 || archived < index {
			index = archived
		}
	}
	return index
}

// Flush implements cluster.Archive.
func (all groupArchives) Flush(ctx context.Context) {
	all.each(func(a cluster.GroupArchive) { a.Flush(ctx) })
}

// Close implements cluster.GroupArchive.
func (all groupArchives) Close(ctx context.Context) {
	all.each(func(a cluster.GroupArchive) { a.Close(ctx) })
}

// each calls f for all archives at once, so that a slow one does not use up the time of another.
func (all groupArchives) each(f func(cluster.GroupArchive)) {
	var calls sync.WaitGroup
	for _, a := range all {
		calls.Go(func() { f(a) })
	}
	calls.Wait()
}
