package overview

import (
	"fmt"
	"strings"
	"time"
)

// A Bucket describes the cluster's uploads to backup-url.
type Bucket struct {
	Branch string `json:"branch"` // empty if it is not known yet
	// RestorableTime is the newest time to which the cluster can be restored, in seconds since the epoch. It is 0 if there is none.
	RestorableTime int64 `json:"restorable_time"`
	// AgeSeconds is the time since then. Without such a time, it is how long the cluster has been trying.
	AgeSeconds int64  `json:"age_seconds"`
	Error      string `json:"error,omitempty"` // why the uploads fail or are late
}

// Age describes how old the newest restorable point is, in a few words.
func (b *Bucket) Age() string {
	if b.RestorableTime == 0 {
		return "none yet"
	}
	return (time.Duration(b.AgeSeconds) * time.Second).String() + " ago"
}

// bucketOf returns the state of the uploads, or nil if no node has a backup-url. All nodes report on the whole cluster, so the best informed
// node counts: the one with the latest restorable time, or else one that knows of an error.
func bucketOf(f *facts) (best *Bucket) {
	for _, r := range f.nodes {
		if !r.is("bucket_enabled") {
			continue
		}
		b := &Bucket{Branch: r["bucket_branch"], RestorableTime: r.number("bucket_restorable_time"),
			AgeSeconds: r.number("bucket_restorable_age_seconds"), Error: r["bucket_last_error"]}
		if best == nil || b.RestorableTime > best.RestorableTime || (b.RestorableTime == best.RestorableTime && best.Error == "") {
			best = b
		}
	}
	return best
}

// checkBucket warns if the uploads fail, or if they would stop with another leader.
func checkBucket(j *judgement) {
	b := j.Bucket
	if b == nil {
		return
	}
	if b.Error != "" {
		j.warn("bucket-failed", "", fmt.Sprintf("The uploads to the bucket fail: %s. Newest restorable point: %s.",
			strings.TrimSuffix(b.Error, "."), b.Age()))
	}
	for _, n := range j.Nodes {
		if r := j.node(n.ID); r.is("detailed") && !r.is("bucket_enabled") {
			j.warn("bucket-unset", n.ID, n.Name()+" has no backup-url, so the uploads stop while it leads a group. Give all nodes the same.")
		}
	}
}
