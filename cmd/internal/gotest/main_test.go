package main

import (
	"strings"
	"testing"
)

// TestReport: packages appear as they end, with the output of the tests that have failed or have not ended.
func TestReport(t *testing.T) {
	const events = `{"Action":"output","Package":"slow","Test":"TestWrong","Output":"got 1\n"}
{"Action":"output","Package":"slow","Test":"TestHangs","Output":"timed out\n"}
{"Action":"output","Package":"slow","Test":"TestWrong","Output":"want 2\n"}
{"Action":"fail","Package":"slow","Test":"TestWrong"}
{"Action":"output","Package":"slow","Test":"TestRight","Output":"seed 7\n"}
{"Action":"pass","Package":"slow","Test":"TestRight"}
{"Action":"build-output","Output":"syntax error\n"}
no JSON
{"Action":"output","Package":"fast","Output":"PASS\n"}
{"Action":"output","Package":"fast","Output":"ok fast\n"}
{"Action":"pass","Package":"fast"}
{"Action":"output","Package":"slow","Output":"FAIL slow\n"}
{"Action":"fail","Package":"slow"}`
	const want = "syntax error\nno JSON\nok fast\ngot 1\nwant 2\ntimed out\nFAIL slow\n"
	var got strings.Builder
	if err := report(&got, strings.NewReader(events)); err != nil || got.String() != want {
		t.Errorf("got error %v and\n%swant\n%s", err, got.String(), want)
	}
}
