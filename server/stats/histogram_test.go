package stats

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// TestHistogramBuckets: buckets must be in order, and be narrow enough to distinguish durations that differ by more than 1 %.
func TestHistogramBuckets(t *testing.T) {
	t.Parallel()
	last := 0
	for ns := int64(1); ns <= maxDuration; ns += 1 + ns/300 {
		bucket := bucketOf(ns)
		if bucket < last || bucket >= histogramSize {
			t.Fatalf("%d ns is in bucket %d, but a shorter duration is in bucket %d", ns, bucket, last)
		}
		if top := bucketMax(bucket); top < ns || top-ns > ns/100 || bucketOf(top) != bucket || bucketOf(top+1) != bucket+1 && top < maxDuration {
			t.Fatalf("%d ns is in a bucket up to %d ns, which is too wide or inconsistent", ns, top)
		}
		last = bucket
	}
	for _, ns := range []int64{-5, 0, 1 << 62} {
		if p := bucketOf(ns); p < 0 || p >= histogramSize {
			t.Errorf("%d ns is in bucket %d, which does not exist", ns, p)
		}
	}
}

// TestCumulative compares the ranges with those that redis-server returns.
func TestCumulative(t *testing.T) {
	t.Parallel()
	h := &Histogram{}
	show := func() string {
		var parts []string
		for micros, count := range h.Snapshot().Cumulative() {
			parts = append(parts, fmt.Sprintf("%d:%d", micros, count))
		}
		return strings.Join(parts, " ")
	}
	if got := show(); got != "" {
		t.Error(got)
	}
	for ns := int64(500); ns <= 1_000_000_000; ns *= 2 {
		h.Add(ns)
	}
	h.Add(1 << 40)
	h.Add(1 << 40)
	const want = "1:2 2:3 4:4 8:5 16:6 33:7 66:8 132:9 264:10 528:11 1056:12 2113:13 4227:14 8454:15 16908:16 33816:17 67633:18 135266:19 270532:20 541065:21 1073741:23"
	if got := show(); got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
}

// TestPercentile compares percentiles with the exact ones.
func TestPercentile(t *testing.T) {
	t.Parallel()
	h := &Histogram{}
	for ns := int64(1000); ns <= 1_000_000; ns += 1000 {
		h.Add(ns)
	}
	c := h.Snapshot()
	for _, p := range []float64{0.1, 1, 50, 90, 99, 99.9, 100} {
		want := p * 10_000
		if got := float64(c.Percentile(p)); got < want || got > want*1.01 {
			t.Errorf("p%v is %v, want %v to 1 %% more", p, got, want)
		}
	}
	if got := c.Percentile(0); got > 1000 || got < 990 {
		t.Errorf("p0 is %d, want about 1000", got)
	}
	if got := (&Distribution{}).Percentile(50); got != 0 {
		t.Errorf("p50 without durations is %d, want 0", got)
	}
}

func BenchmarkHistogram(b *testing.B) {
	h := &Histogram{}
	ns := int64(rand.Uint32())
	for b.Loop() {
		h.Add(ns)
	}
}
