//go:build linux

package operations

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestOperationsEmbedding: the test and the program in docs/embedding.md must work. The long form builds them in a module of their own.
func TestOperationsEmbedding(t *testing.T) { harness.Processes(t, testOperationsEmbedding) }

func testOperationsEmbedding(t *harness.T) {
	harness.RequireOperations(t)
	harness.RequirePrograms(t, "git")
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(t.ReadRepository("docs/embedding.md"), -1)
	names := []string{"failover_test.go", "main.go"}
	if len(blocks) != len(names) {
		t.Fatalf("the page has %d examples, want %d", len(blocks), len(names))
	}
	dir := t.TempDir()
	for i, name := range names {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(blocks[i][1]), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	script := fmt.Sprintf("dir=%q\n", dir)
	if harness.Nightly() {
		script += enterOwnModule
	}
	script += `
		go test -vet=off -v "$dir/failover_test.go"
		go build -o "$dir/program" "$dir/main.go"
		cd "$dir"; ./program; ./program`
	newHosts(t, 1)[0].must(script, "--- PASS: TestFailover", "incr starts: 1", "incr starts: 2")
}

// enterOwnModule makes $dir a module that gets the last commit of redraft with git. Other modules come from this machine's module cache.
const enterOwnModule = `
	git init -q --bare -b main "$dir/.redraft.git"
	git push -q "$dir/.redraft.git" HEAD:refs/heads/main
	export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0="url.file://$dir/.redraft.git.insteadOf" GIT_CONFIG_VALUE_0=https://github.com/redraftdb/redraft
	export GIT_ALLOW_PROTOCOL=file GONOPROXY=github.com/redraftdb GOSUMDB=off GOPROXY="file://$(go env GOMODCACHE)/cache/download"
	export GOMODCACHE="$dir/.modules" GOFLAGS="-trimpath -gcflags=all=-dwarf=false -modcacherw -mod=mod"
	cd "$dir"
	go mod init example.com/application
	go get github.com/redraftdb/redraft/server/node`
