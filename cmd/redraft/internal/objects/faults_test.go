package objects_test

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/memnet"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects/objectstest"
)

// replyWith answers each request with a status and a body.
func replyWith(status int, body string) objectstest.Behavior {
	return func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

// TestErrors: each failure gets a clear message from every method, within seconds.
func TestErrors(t *testing.T) {
	const wrongRegion = "<Error><Code>AuthorizationHeaderMalformed</Code><Region>eu-west-3</Region></Error>"
	for want, behavior := range map[string]objectstest.Behavior{
		"cannot be reached":          objectstest.Outage(),
		"has stalled":                objectstest.Hang(),
		"status 500":                 objectstest.InternalErrors(),
		"wrong credentials":          objectstest.WrongCredentials(),
		"have expired":               objectstest.Reply(400, "ExpiredToken"),
		"access denied":              objectstest.Reply(403, "AccessDenied"),
		"backups does not exist":     objectstest.Reply(404, "NoSuchBucket"),
		"the clocks":                 objectstest.Reply(403, "RequestTimeTooSkewed"),
		"the store is full":          objectstest.Reply(507, "XMinioStorageFull"),
		"a quota is exceeded":        objectstest.Reply(403, "QuotaExceeded"),
		"the bucket is in eu-west-3": replyWith(400, wrongRegion),
		"not like an S3 server":      replyWith(404, "404 page not found"),
		"you sent …":                 replyWith(418, "you sent\n"+objectstest.SecretKey),
	} {
		t.Run(want, func(t *testing.T) {
			simulate(t, func(w *world) {
				s, ctx := w.store(), w.Context()
				w.Inject(behavior)
				for _, call := range []func() error{
					func() error { _, _, err := s.Open(ctx, "a"); return err },
					func() error { _, err := s.List(ctx, "a", ""); return err },
					func() error { _, err := s.Dirs(ctx, "a"); return err },
					func() error { return s.Create(ctx, "a", []byte("1")) },
					func() error { return s.Replace(ctx, "a", []byte("1"), "v") },
					func() error { return s.Upload(ctx, "a", strings.NewReader("1"), 0) },
					func() error { return s.Delete(ctx, "a") },
					func() error { return s.AbortUploads(ctx, "a", time.Now()) },
				} {
					began := time.Now()
					err := call()
					wantError(w.T, err, want)
					wantError(w.T, err, "s3://backups/prod/a: ")
					if took := time.Since(began); took > 11*time.Second {
						w.Errorf("%v came after %v", err, took)
					}
				}
			})
		})
	}
}

func TestUnreachableNetwork(t *testing.T) {
	simulate(t, func(w *world) {
		w.network.Inject(memnet.Fault{From: "client", To: "store", Cut: true})
		began := time.Now()
		wantError(w.T, w.store().Create(w.Context(), "a", nil), "cannot be reached")
		if took := time.Since(began); took > 6*time.Second {
			w.Errorf("the error came after %v", took)
		}
	})
}

func TestRegionIsDiscovered(t *testing.T) {
	simulate(t, func(w *world) {
		w.env["AWS_REGION"] = ""
		inOtherRegion := func(r *http.Request) bool { return !strings.Contains(r.Header.Get("Authorization"), "/garage/") }
		w.Inject(objectstest.When(inOtherRegion, replyWith(400, "<Error><Code>AuthorizationHeaderMalformed</Code><Region>garage</Region></Error>")))
		must(w.T, w.store().Create(w.Context(), "a", nil))
	})
}

func TestRetries(t *testing.T) {
	for name, behavior := range map[string]objectstest.Behavior{
		"500": objectstest.InternalErrors(), "slow down": objectstest.Reply(503, "SlowDown"), "outage": objectstest.Outage(),
		"lost reply": objectstest.LostReplies(), "concurrent write": objectstest.Reply(409, "ConditionalRequestConflict"),
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				s := w.store()
				once := func() { w.Inject(objectstest.First(1, behavior)) }
				once()
				must(w.T, s.Create(w.Context(), "a", []byte("1")))
				version := wantContent(w.T, s, "a", "1").Version
				once()
				wantIs(w.T, s.Create(w.Context(), "a", []byte("2")), objects.ErrConflict)
				once()
				must(w.T, s.Replace(w.Context(), "a", []byte("3"), version))
				once()
				wantIs(w.T, s.Replace(w.Context(), "a", []byte("4"), version), objects.ErrConflict)
				wantContent(w.T, s, "a", "3")
			})
		})
	}
}

func TestStoresWithOtherConditions(t *testing.T) {
	hasQuotedETag := func(r *http.Request) bool { return strings.HasPrefix(r.Header.Get("If-Match"), `"`) }
	hasCondition := func(r *http.Request) bool { return r.Header.Get("If-Match")+r.Header.Get("If-None-Match") != "" }
	quoteETag := func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if hasQuotedETag(r) {
			objectstest.Reply(412, "PreconditionFailed")(w, r, next)
			return
		}
		if etag := r.Header.Get("If-Match"); etag != "" {
			r.Header.Set("If-Match", `"`+etag+`"`)
		}
		next.ServeHTTP(w, r)
	}
	for name, behavior := range map[string]objectstest.Behavior{
		"501": objectstest.RejectConditions(), "400": objectstest.When(hasCondition, objectstest.Reply(400, "InvalidArgument")),
		"no quotes": quoteETag,
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.Inject(behavior)
				s := w.store()
				testCreate(w.T, s)
				testReplace(w.T, s)
				version := wantContent(w.T, s, "a", "5").Version
				before := w.Requests()["PUT"]
				must(w.T, s.Replace(w.Context(), "a", nil, version))
				if puts := w.Requests()["PUT"] - before; puts != 1 {
					w.Errorf("a write takes %d PUT requests: the client has not remembered what the store supports", puts)
				}
			})
		})
	}
}

// Callers take ErrConflict from Create as proof that the object exists.
func TestConflictWithoutObject(t *testing.T) {
	simulate(t, func(w *world) {
		for _, code := range []string{"ConditionalRequestConflict", "Other"} {
			end := w.Inject(objectstest.Only("PUT", objectstest.Reply(409, code)))
			if err := w.store().Create(w.Context(), "a", nil); err == nil || errors.Is(err, objects.ErrConflict) {
				w.Errorf("%s: %v", code, err)
			}
			end()
		}
	})
}

func TestOneRejectionKeepsConditions(t *testing.T) {
	simulate(t, func(w *world) {
		s := w.store()
		w.Inject(objectstest.First(1, objectstest.Reply(400, "BadRequest")))
		must(w.T, s.Create(w.Context(), "a", nil))
		must(w.T, s.Create(w.Context(), "b", nil))
		if gets := w.Requests()["GET"]; gets != 0 {
			w.Errorf("%d GET requests: the client emulates the condition", gets)
		}
	})
}

func TestLongListingContinues(t *testing.T) {
	simulate(t, func(w *world) {
		const count = 1001 // more than a page
		s := w.store()
		for i := range count {
			must(w.T, s.Create(w.Context(), fmt.Sprint(i), nil))
		}
		w.Inject(objectstest.Slow(4 * time.Second))
		w.Inject(objectstest.Every(2, objectstest.InternalErrors()))
		if all, err := s.List(w.Context(), "", ""); err != nil || len(all) != count {
			w.Errorf("%d objects, %v", len(all), err)
		}
	})
}

func TestDownloadResumes(t *testing.T) {
	simulate(t, func(w *world) {
		s := w.store()
		content := randomText(200 << 10)
		must(w.T, s.Create(w.Context(), "a", []byte(content)))
		w.Inject(objectstest.First(3, objectstest.TruncatedBodies()))
		wantContent(w.T, s, "a", content)

		// download breaks the first response, and calls meanwhile before it reads.
		download := func(meanwhile func()) error {
			w.Inject(objectstest.First(1, objectstest.TruncatedBodies()))
			r, _, err := s.Open(w.Context(), "a")
			must(w.T, err)
			defer r.Close()
			meanwhile()
			got, err := io.ReadAll(r)
			if !strings.HasPrefix(content, string(got)) {
				w.Error("the download has returned wrong data")
			}
			return err
		}
		must(w.T, download(func() { time.Sleep(time.Hour) }))
		ignoreRange := func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			r.Header.Del("Range")
			next.ServeHTTP(w, r)
		}
		for want, behavior := range map[string]objectstest.Behavior{
			"the download is truncated after": objectstest.TruncatedBodies(), "cannot be reached": objectstest.Outage(), "cannot resume": ignoreRange,
		} {
			var end func()
			wantError(w.T, download(func() { end = w.Inject(behavior) }), want)
			end()
		}
		wantError(w.T, download(func() { must(w.T, s.Replace(w.Context(), "a", []byte("x"+content), "")) }), "has been replaced")
		must(w.T, s.Replace(w.Context(), "a", []byte(content), ""))
		wantError(w.T, download(func() { must(w.T, s.Delete(w.Context(), "a")) }), "has been deleted")
	})
}

// TestOnlyStallsTimeOut: a transfer may take any time, as long as it makes progress.
func TestOnlyStallsTimeOut(t *testing.T) {
	simulate(t, func(w *world) {
		s := w.store()
		content := randomText(4 << 20)
		w.Inject(objectstest.First(1, func(rw http.ResponseWriter, r *http.Request, next http.Handler) {
			r.Body = io.NopCloser(&slowReader{r: r.Body})
			next.ServeHTTP(rw, r)
		}))
		began := time.Now()
		must(w.T, s.Upload(w.Context(), "a", strings.NewReader(content), 0))
		if took := time.Since(began); took < time.Minute {
			w.Errorf("the upload was not slow: it took %v", took)
		}
		w.Inject(objectstest.First(1, func(rw http.ResponseWriter, r *http.Request, next http.Handler) {
			next.ServeHTTP(&stallingWriter{rw, r.Context()}, r)
		}))
		wantContent(w.T, s, "a", content)
		if got := w.Requests(); got["PUT"] != 1 || got["GET"] != 2 {
			w.Errorf("the requests are %v", got)
		}
	})
}

// slowReader reads 64 KiB per second.
type slowReader struct{ r io.Reader }

func (s *slowReader) Read(p []byte) (int, error) {
	n, err := s.r.Read(p[:min(len(p), 64<<10)])
	time.Sleep(time.Duration(n) * time.Second / (64 << 10))
	return n, err
}

// stallingWriter sends the first byte of a response, and then waits until the client gives up.
type stallingWriter struct {
	http.ResponseWriter
	ctx context.Context
}

func (s *stallingWriter) Write(p []byte) (int, error) {
	_, _ = s.ResponseWriter.Write(p[:1])
	_ = http.NewResponseController(s.ResponseWriter).Flush()
	<-s.ctx.Done()
	return 1, s.ctx.Err()
}

func TestUploadSurvivesFaults(t *testing.T) {
	simulate(t, func(w *world) {
		s := w.store()
		content := randomText(partSize + 100)
		flipBit := func(rw http.ResponseWriter, r *http.Request, next http.Handler) {
			body, _ := io.ReadAll(r.Body)
			body[0] ^= 1
			r.Body = io.NopCloser(strings.NewReader(string(body)))
			next.ServeHTTP(rw, r)
		}
		isLastPart := func(r *http.Request) bool { return r.URL.Query().Get("partNumber") == "2" }
		for _, fault := range []objectstest.Behavior{flipBit, objectstest.LostReplies(), objectstest.Hang()} {
			w.Inject(objectstest.When(isLastPart, objectstest.First(1, fault)))
		}
		must(w.T, s.Upload(w.Context(), "a", strings.NewReader(content), 0))
		wantContent(w.T, s, "a", content)

		w.Inject(objectstest.When(isLastPart, objectstest.Hang()))
		ctx, cancel := context.WithTimeout(w.Context(), time.Second)
		defer cancel()
		wantIs(w.T, s.Upload(ctx, "b", strings.NewReader(content), 0), context.DeadlineExceeded)
		wantMissing(w.T, s, "b")
		if aborts := w.Requests()["DELETE"]; aborts != 1 {
			w.Errorf("%d uploads were aborted", aborts)
		}
	})
}

func TestTLS(t *testing.T) {
	simulate(t, func(w *world) {
		time.Sleep(time.Until(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)))
		server := &httptest.Server{Listener: w.listen("127.0.0.1:0"), TLS: new(tls.Config)}
		server.Config = &http.Server{ErrorLog: log.New(io.Discard, "", 0), Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
		server.StartTLS()
		defer server.Close()
		w.env["AWS_ENDPOINT_URL_S3"] = strings.TrimPrefix(server.URL, "https://")
		wantError(w.T, w.store().Create(w.Context(), "a", nil), "is not trusted")

		w.env["AWS_CA_BUNDLE"] = w.writeFile(string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
		must(w.T, w.store().Create(w.Context(), "a", nil))

		w.env["AWS_ENDPOINT_URL_S3"] = strings.TrimPrefix(w.Endpoint, "http://")
		wantError(w.T, w.store().Create(w.Context(), "a", nil), "does not use TLS")
	})
}

func (w *world) writeFile(content string) string {
	path := filepath.Join(w.TempDir(), "file")
	must(w.T, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func TestMemoryFaults(t *testing.T) {
	m := objectstest.NewMemory()
	injected := errors.New("injected")
	fail := func(op, name string) error { return fmt.Errorf("%s %s: %w", op, name, injected) }
	m.SetFault(fail)
	wantError(t, m.Create(t.Context(), "a", nil), "Create a")
	m.SetFault(nil)
	m.SetFaultAfter(fail)
	wantIs(t, m.Create(t.Context(), "a", []byte("1")), injected)
	wantContent(t, m, "a", "1")
	m.SetFaultAfter(nil)
	m.IgnoreConditions(true)
	must(t, m.Create(t.Context(), "a", nil))
}
