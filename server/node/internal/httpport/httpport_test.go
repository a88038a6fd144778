package httpport

import (
	"net/http"
	"net/http/httptest"
	"net/http/pprof"
	"testing"

	"github.com/redraftdb/redraft/server/config"
)

// TestPprofFromOtherMachine: only http-pprof yes gives profiles to other machines.
func TestPprofFromOtherMachine(t *testing.T) {
	const path = "/debug/pprof/goroutine?debug=1"
	for value, want := range map[string]int{"no": http.StatusForbidden, "local": http.StatusForbidden, "yes": http.StatusOK} {
		c, answer := config.New(), httptest.NewRecorder()
		if err := c.Set("http-pprof", value); err != nil {
			t.Fatal(err)
		}
		pprofHandler(c, http.HandlerFunc(pprof.Index))(answer, httptest.NewRequest(http.MethodGet, path, nil)) // from 192.0.2.1
		if answer.Code != want {
			t.Errorf("with http-pprof %s, another machine gets %d, want %d", value, answer.Code, want)
		}
	}
}
