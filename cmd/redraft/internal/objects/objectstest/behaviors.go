package objectstest

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"time"
)

// A Behavior handles a request in place of a Server. It calls next to let the server execute the request.
type Behavior func(w http.ResponseWriter, r *http.Request, next http.Handler)

// hangUp closes the connection of the current request, and does not return.
func hangUp() { panic(http.ErrAbortHandler) }

// Outage closes the connection without executing the request.
func Outage() Behavior {
	return func(http.ResponseWriter, *http.Request, http.Handler) { hangUp() }
}

// Hang neither executes a request nor replies, until the client gives up.
func Hang() Behavior {
	return func(_ http.ResponseWriter, r *http.Request, _ http.Handler) {
		_, _ = io.Copy(io.Discard, r.Body) // package http notices a closed connection only after the body
		<-r.Context().Done()
		hangUp()
	}
}

// Slow delays each request.
func Slow(delay time.Duration) Behavior {
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		select {
		case <-time.After(delay):
			next.ServeHTTP(w, r)
		case <-r.Context().Done():
			hangUp()
		}
	}
}

// Reply rejects each request with an HTTP status and an error code of S3.
func Reply(status int, code string) Behavior {
	return func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Type", "application/xml")
		w.WriteHeader(status)
		_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>injected by a test</Message></Error>", code)
	}
}

// InternalErrors replies with the status 500.
func InternalErrors() Behavior { return Reply(http.StatusInternalServerError, "InternalError") }

// WrongCredentials rejects the signature of each request.
func WrongCredentials() Behavior { return Reply(http.StatusForbidden, "SignatureDoesNotMatch") }

// Full rejects writes, and allows reads and deletions.
func Full() Behavior {
	return Only("PUT", Reply(http.StatusInsufficientStorage, "InsufficientCapacity"))
}

// LostReplies executes each request, and then closes the connection without a reply.
func LostReplies() Behavior {
	return func(_ http.ResponseWriter, r *http.Request, next http.Handler) {
		next.ServeHTTP(httptest.NewRecorder(), r)
		hangUp()
	}
}

// TruncatedBodies closes the connection in the middle of each download.
func TruncatedBodies() Behavior {
	return Only("GET", func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		reply := httptest.NewRecorder()
		next.ServeHTTP(reply, r)
		maps.Copy(w.Header(), reply.Header())
		w.WriteHeader(reply.Code)
		if reply.Code >= http.StatusMultipleChoices {
			_, _ = reply.Body.WriteTo(w)
			return
		}
		_, _ = w.Write(reply.Body.Next(reply.Body.Len() / 2))
		_ = http.NewResponseController(w).Flush()
		hangUp()
	})
}

// IgnoreConditions executes conditional writes as if they had no condition. It breaks the signature, so it needs gofakes3.
func IgnoreConditions() Behavior {
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		r.Header.Del("If-Match")
		r.Header.Del("If-None-Match")
		next.ServeHTTP(w, r)
	}
}

// RejectConditions replies to conditional writes with the status 501.
func RejectConditions() Behavior {
	isConditional := func(r *http.Request) bool { return r.Header.Get("If-Match")+r.Header.Get("If-None-Match") != "" }
	return When(isConditional, Reply(http.StatusNotImplemented, "NotImplemented"))
}

// When applies b to the requests that match.
func When(matches func(*http.Request) bool, b Behavior) Behavior {
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		if matches(r) {
			b(w, r, next)
		} else {
			next.ServeHTTP(w, r)
		}
	}
}

// Only applies b to the requests of one kind; see Server.Requests.
func Only(kind string, b Behavior) Behavior {
	return When(func(r *http.Request) bool { return kindOf(r) == kind }, b)
}

// First applies b to the first n requests.
func First(n int64, b Behavior) Behavior {
	var seen atomic.Int64
	return When(func(*http.Request) bool { return seen.Add(1) <= n }, b)
}

// Every applies b to every nth request.
func Every(n int64, b Behavior) Behavior {
	var seen atomic.Int64
	return When(func(*http.Request) bool { return seen.Add(1)%n == 0 }, b)
}
