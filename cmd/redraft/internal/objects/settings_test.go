package objects

import (
	"crypto/x509"
	"io"
	"strings"
	"testing"
)

func TestURLs(t *testing.T) {
	for url, want := range map[string]string{
		"s3://bucket": "s3://bucket/x", "s3://bucket/": "s3://bucket/x", "S3://bucket/a/b/": "s3://bucket/a/b/x",
		"s3://bucket/a b%20@:#?region=auto&endpoint=http://[::1]:9000/": "s3://bucket/a b%20@:#/x",
	} {
		s, err := Connect(url, Config{Getenv: func(string) string { return "" }})
		if err != nil || s.URL("x") != want {
			t.Errorf("%s: got %v, want %s", url, err, want)
		}
	}
	for _, url := range []string{
		"", "/hunter2", "https://hunter2/bucket", "s3://", "s3:///hunter2", "s3://b", "s3://id:hunter2@bucket", "s3://id:hunter2/x@bucket",
		"s3://hunter2@bucket", "s3://bucket//", "s3://bucket/a//hunter2", "s3://bucket/../hunter2", "s3://bucket/hunter2\n",
		"s3://bucket/" + strings.Repeat("x", 1025), "s3://bucket?secret=hunter2", "s3://bucket?region=a&region=b", "s3://bucket?%hunter2",
		"s3://bucket?region=a/hunter2", "s3://bucket?endpoint=id:hunter2@host", "s3://bucket?endpoint=ftp://hunter2",
		"s3://bucket?endpoint=host/hunter2", "s3://bucket?endpoint=host:hunter2", "s3://bucket?endpoint=host:65536",
	} {
		if err := CheckURL(url); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v", url, err)
		}
	}
}

func TestSplitURL(t *testing.T) {
	for url, want := range map[string][2]string{
		"s3://bucket": {"s3://bucket", ""}, "s3://bucket/a/": {"s3://bucket/a", ""}, "s3://bucket/a": {"s3://bucket", "a"},
		"s3://bucket/a/b?endpoint=http://host": {"s3://bucket/a?endpoint=http://host", "b"},
	} {
		if parent, name := SplitURL(url); parent != want[0] || name != want[1] {
			t.Errorf("%s: got %q and %q", url, parent, name)
		}
	}
}

func TestPrecedenceOfSettings(t *testing.T) {
	env := map[string]string{}
	c := Config{Getenv: func(name string) string { return env[name] }}
	url := "s3://bucket"
	expect := func(endpoint, region string) {
		t.Helper()
		store, err := Connect(url, c)
		if err != nil {
			t.Fatal(err)
		}
		if s := store.(*s3); s.endpoint != endpoint || s.region != region {
			t.Errorf("got %s and %q, want %s and %q", s.endpoint, s.region, endpoint, region)
		}
	}
	expect(awsEndpoint, "")
	env["AWS_ENDPOINT_URL"], env["AWS_DEFAULT_REGION"] = "127.0.0.1", "one"
	expect("https://127.0.0.1", "one")
	env["AWS_ENDPOINT_URL_S3"], env["AWS_REGION"] = "127.0.0.2", "two"
	expect("https://127.0.0.2", "two")
	url += "?endpoint=127.0.0.3&region=three"
	expect("https://127.0.0.3", "three")
	c.Endpoint, c.Region = "http://127.0.0.4:9000", "four"
	expect("http://127.0.0.4:9000", "four")
}

func TestBuiltInCAs(t *testing.T) {
	if builtInCAs().Equal(x509.NewCertPool()) {
		t.Error("there are none")
	}
}

// TestPartSizes: the parts are equal as far as the hint reaches, and suffice for a terabyte without a hint.
func TestPartSizes(t *testing.T) {
	for _, hint := range []int64{-1, 0, 1 << 30, 100 << 30, 5 << 40} {
		var equal, total int64
		for number := 1; number <= maxParts; number++ {
			size := partSize(hint, number)
			if size < 5<<20 || size > maxPartSize {
				t.Fatalf("hint %d: part %d has %d bytes", hint, number, size)
			}
			total += int64(size)
			if size == partSize(hint, 1) {
				equal = total
			}
		}
		if equal < hint || total < 1<<40 {
			t.Errorf("hint %d: the equal parts have %d bytes, and all have %d", hint, equal, total)
		}
	}
}

// endless is a reader that never ends.
type endless struct{}

func (endless) Read(p []byte) (int, error) { return len(p), nil }

func TestPartsShareBuffer(t *testing.T) {
	parts := &partReader{r: io.LimitReader(endless{}, 100*minPartSize)}
	buffers := map[*byte]bool{}
	for parts.next() == nil && len(parts.part) == minPartSize {
		buffers[&parts.part[0]] = true
	}
	if parts.number != 101 || len(buffers) != 1 {
		t.Errorf("%d parts have used %d buffers", parts.number-1, len(buffers))
	}
}
