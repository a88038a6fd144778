package objects

import (
	"context"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
)

func (s *s3) List(ctx context.Context, prefix, after string) ([]Object, error) {
	options := minio.ListObjectsOptions{Recursive: true}
	if after != "" {
		options.StartAfter = s.prefix + after
	}
	all, err := s.list(ctx, prefix, options)
	isUnwanted := func(o Object) bool {
		return o.Name <= after || strings.HasSuffix(o.Name, "/") // web consoles create an empty object for each folder
	}
	return slices.DeleteFunc(all, isUnwanted), err
}

func (s *s3) Dirs(ctx context.Context, prefix string) ([]string, error) {
	if prefix != "" {
		prefix = strings.TrimSuffix(prefix, "/") + "/"
	}
	all, err := s.list(ctx, prefix, minio.ListObjectsOptions{})
	var dirs []string
	for _, o := range all {
		dir, _, isDir := strings.Cut(strings.TrimPrefix(o.Name, prefix), "/")
		if isDir && dir != "" {
			dirs = append(dirs, dir)
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs), err
}

// list returns the entries of all pages of a listing, in ascending order.
func (s *s3) list(ctx context.Context, prefix string, options minio.ListObjectsOptions) ([]Object, error) {
	options.Prefix = s.prefix + prefix
	options.FetchOwner = new(false)
	var all []Object
	attempt := func() error {
		if !options.Recursive { // a listing of directories is short, and cannot continue after one of them
			all = all[:0]
		}
		for info := range s.client.ListObjectsIter(ctx, s.bucket, options) {
			if info.Err != nil {
				return info.Err
			}
			if strings.HasPrefix(info.Key, options.Prefix) {
				all = append(all, Object{Name: info.Key[len(s.prefix):], Size: info.Size, Modified: info.LastModified, Version: info.ETag})
			}
			if options.Recursive {
				options.StartAfter = max(options.StartAfter, info.Key)
			}
		}
		return ctx.Err() // the client silently ends a listing that is canceled
	}
	// A long listing continues after a failure, and gets new attempts as long as it makes progress.
	var err error
	for hasProgressed := true; hasProgressed; {
		before := options.StartAfter
		err = s.retry(ctx, briefly(), attempt)
		hasProgressed = err != nil && ctx.Err() == nil && options.StartAfter != before
	}
	if err != nil {
		return nil, s.explain(ctx, prefix, err)
	}
	slices.SortFunc(all, func(a, b Object) int { return strings.Compare(a.Name, b.Name) })
	return slices.CompactFunc(all, func(a, b Object) bool { return a.Name == b.Name }), nil
}

// Delete sends a request for each object. That keeps the order, and works with stores that cannot delete in batches.
func (s *s3) Delete(ctx context.Context, names ...string) error {
	for _, name := range names {
		err := s.retry(ctx, briefly(), func() error {
			return s.client.RemoveObject(ctx, s.bucket, s.prefix+name, minio.RemoveObjectOptions{})
		})
		if err != nil && !isMissing(err) {
			return s.explain(ctx, name, err)
		}
	}
	return nil
}
