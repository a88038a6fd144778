//go:build linux

package deployed

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// ownAddress is the address at which pods reach the tests.
const ownAddress = "192.0.2.1"

// patience is how long Kubernetes may take for a step.
const patience = 5 * time.Minute

var released = flag.Bool("released", false, "test the chart and the image of the latest release, to see its faults")

// onCluster runs a test, if there is a cluster. The tests run one at a time, because they cordon machines and measure pauses.
func onCluster(t *testing.T, test func(*harness.T)) {
	if os.Getenv("REDRAFT_KUBERNETES") == "" {
		t.Skip("skipped without a cluster: `make test-kubernetes` starts one")
	}
	harness.Alone(t, func(t *harness.T) {
		t.NeedsRealTime("Kubernetes")
		test(t)
	})
}

// try runs a program with the given standard input, and returns its standard output. An error has both outputs.
func try(stdin string, args ...string) (string, error) {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdin = strings.NewReader(stdin)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", strings.Join(args, " "), err, out, &stderr)
	}
	return string(out), err
}

func run(t *harness.T, args ...string) string {
	t.Helper()
	out, err := try("", args...)
	check(t, err)
	return out
}

func check(t *harness.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// await waits until condition returns nil.
func await(t *harness.T, what string, condition func() error) {
	t.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(time.Second) {
		err := condition()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("gave up waiting for %s: %v", what, err)
		}
	}
}

// A version is a chart, and the image that belongs to it.
type version struct{ chart, repository, tag string }

func (v version) values() string {
	return fmt.Sprintf("--set=image.repository=%s,image.tag=%s", v.repository, v.tag)
}

// currentVersion returns the version under test.
func currentVersion(t *harness.T) version {
	if *released {
		return releasedVersion(t)
	}
	return loadVersion(t, harness.Repository, t.Program(), "next")
}

func releasedVersion(t *harness.T) version {
	source := t.TempDir()
	archive := filepath.Join(source, "source.tar")
	run(t, "git", "-C", harness.Repository, "archive", "-o", archive, harness.LatestRelease().Commit, "Dockerfile", "LICENSE", "docs/deploy/chart")
	run(t, "tar", "-x", "-f", archive, "-C", source)
	return loadVersion(t, source, os.Getenv("REDRAFT_RELEASE_BIN"), "0.2.0")
}

// loadVersion builds an image from a binary and the Dockerfile in source, as `make image` does, and copies it to the machines.
func loadVersion(t *harness.T, source, binary, tag string) version {
	v := version{filepath.Join(source, "docs/deploy/chart"), "redraft-test/" + strings.ToLower(filepath.Base(os.Getenv("REDRAFT_KUBERNETES"))), tag}
	dir := t.TempDir()
	run(t, "install", "-D", binary, filepath.Join(dir, "bin/redraft"))
	run(t, "cp", filepath.Join(source, "Dockerfile"), filepath.Join(source, "LICENSE"), dir)
	image := v.repository + ":" + tag
	run(t, "docker", "build", "--no-cache", "--target", "runtime", "--tag", image, dir)
	defer run(t, "docker", "rmi", image)
	run(t, "load-image", image)
	return v
}

// cordon keeps new pods off a machine, until the returned function is called or the test ends.
func cordon(t *harness.T, machine string) (uncordon func()) {
	run(t, "kubectl", "cordon", machine)
	uncordon = func() { run(t, "kubectl", "uncordon", machine) }
	t.Cleanup(uncordon)
	return uncordon
}
