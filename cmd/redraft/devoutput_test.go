package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/server/config"
)

// TestDevRelaysAnyLine: in JSON, every line of a node must arrive as an object, even a very long line or a part of a crash report.
func TestDevRelaysAnyLine(t *testing.T) {
	long := strings.Repeat("x", 100_000)
	var out strings.Builder
	style := cmdline.ErrorStyle([]string{"--log-format", "json"})
	newDevOutput(&out, style).relay("node1", strings.NewReader(`{"message":"`+long+"\"}\ngoroutine \"1\" \xff\n{}\n{\"message\":\"cut"))
	var got []string
	for line := range strings.Lines(out.String()) {
		var object struct{ Process, Message string }
		if err := json.Unmarshal([]byte(line), &object); err != nil || object.Process != "node1" {
			t.Errorf("%.200s: %v", line, err)
		}
		got = append(got, strings.Replace(object.Message, long, "long", 1))
	}
	if want := "long|goroutine \"1\" \ufffd|{}|{\"message\":\"cut"; strings.Join(got, "|") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestConsoleURL(t *testing.T) {
	for _, test := range []struct{ name, value, want string }{
		{"bind", "0.0.0.0", "http://127.0.0.1:8001/"},
		{"bind", "::1", "http://[::1]:8001/"},
		{"bind", "192.0.2.1", ""},
		{"http-console", "no", ""},
		{"http-tls", "yes", "https://127.0.0.1:8001/"},
		{"http-console-url", "https://console.example/", "https://console.example/"},
	} {
		c, err := config.FromMap(map[string]string{"http-port": "8001", test.name: test.value})
		if err != nil {
			t.Fatal(err)
		}
		if got := consoleURL(c); got != test.want {
			t.Errorf("with %s %s: got %q, want %q", test.name, test.value, got, test.want)
		}
	}
}
