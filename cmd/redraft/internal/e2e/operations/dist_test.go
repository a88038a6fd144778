//go:build linux

package operations

import (
	"crypto/rand"
	"fmt"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestOperationsDist runs `make dist`, and installs what it has built. It builds for the architecture of this machine, and in the long form
// for all, and twice. The images are built only where a Docker engine answers.
func TestOperationsDist(t *testing.T) { harness.Processes(t, testOperationsDist) }

func testOperationsDist(t *harness.T) {
	harness.RequireOperations(t)
	harness.RequirePrograms(t, "make", "dpkg", "dpkg-deb")
	h := newHosts(t, 1)[0]
	archs, image := []string{runtime.GOARCH}, "no"
	if harness.Nightly() {
		archs = []string{"amd64", "arm64"}
	}
	if exec.Command("docker", "version").Run() == nil {
		image = "yes"
	}
	dist, repo := t.TempDir(), "redraft-test-"+strings.ToLower(rand.Text())
	build := func(dist, image string) {
		cmd := exec.Command("make", "-C", harness.Repository, "dist", "DIST="+dist, "DIST_ARCHS="+strings.Join(archs, " "),
			"DIST_IMAGE="+image, "IMAGE="+repo)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("make dist: %v\n%s", err, out)
		}
	}
	build(dist, image)
	sums := h.must("cd " + dist + "; sha256sum -c SHA256SUMS")
	if files, _ := filepath.Glob(dist + "/*"); strings.Count(sums, ": OK") != len(files)-1 || !strings.Contains(sums, "changelog.md") {
		t.Errorf("the files are %q, and the checksums:\n%s", files, sums)
	}
	version := strings.Split(h.must("cd "+dist+"; ls *_"+runtime.GOARCH+".deb"), "_")[1]
	for _, arch := range archs {
		if image == "yes" {
			checkImage(t, fmt.Sprintf("%s/redraft-%s-linux-%s.image.tar.gz", dist, version, arch), repo+":"+version+"-"+arch, arch)
		}
		checkArchive(h, dist, "redraft-"+version+"-linux-"+arch, arch)
		h.must(fmt.Sprintf("dpkg-deb --field %s/redraft_%s_%s.deb Architecture", dist, version, arch), arch)
	}
	checkPackage(h, fmt.Sprintf("%s/redraft_%s_%s.deb", dist, version, runtime.GOARCH), version)
	if harness.Nightly() {
		again := t.TempDir()
		build(again, "no")
		h.must("cd " + dist + "; sha256sum -c " + again + "/SHA256SUMS")
	}
}

// checkArchive unpacks an archive as the tutorial says, and checks its files.
func checkArchive(h *host, dist, name, arch string) {
	h.t.Helper()
	archive := filepath.Join(dist, name+".tar.gz")
	want := "LICENSE README.md bin/redraft changelog.md install.md library-licenses.txt share/redraft/install_server.sh " +
		"share/redraft/redraft.conf share/redraft/redraft@.service troubleshooting.md tutorial.md"
	if got := strings.Join(strings.Fields(h.must("tar -tf "+archive+" | grep -v '/$' | sed 's|^"+name+"/||'")), " "); got != want {
		h.t.Errorf("%s has %s, want %s", archive, got, want)
	}
	h.must("rm -rf /usr/local/redraft; mkdir /usr/local/redraft; tar -xf " + archive + " -C /usr/local/redraft --strip-components 1")
	h.must("cat /usr/local/redraft/library-licenses.txt", "github.com/hashicorp/raft@", "Mozilla Public License")
	// e_machine of the ELF header is 62 for amd64 and 183 for arm64.
	h.must("od -An -tu2 -j18 -N2 /usr/local/redraft/bin/redraft", map[string]string{"amd64": " 62\n", "arm64": " 183\n"}[arch])
	if arch == runtime.GOARCH {
		h.must("/usr/local/redraft/share/redraft/install_server.sh --yes --port 7000; redis-cli -p 7000 PING; systemctl stop redraft@7000",
			"PONG")
		h.must("rm /etc/systemd/system/redraft@.service")
	}
}

// checkPackage installs a Debian package, sets up a node, installs the package again, and removes it.
func checkPackage(h *host, file, version string) {
	h.t.Helper()
	h.must("dpkg -i "+file+"; redraft --version", "install_server.sh", "redraft "+version+" ")
	h.must("cd /; md5sum -c /var/lib/dpkg/info/redraft.md5sums | grep usr/bin/redraft", "OK")
	h.verifyUnit("redraft@6379.service") // the template alone
	h.must("/usr/share/redraft/install_server.sh --yes; test ! -e /etc/systemd/system/redraft@.service; redis-cli SET k v", "OK")
	h.must("dpkg -i "+file+"; redis-cli PING", "one at a time", "PONG")
	h.must("dpkg --purge redraft; test ! -e /usr/bin/redraft; ls /etc/redraft/6379.conf /var/lib/redraft/6379/node.json")
	h.mustFail("redis-cli PING", "refused")
}

// checkImage loads an image from its file, and runs it if this machine can.
func checkImage(t *harness.T, file, tag, arch string) {
	t.Helper()
	docker := func(args ...string) string {
		t.Helper()
		out, errs, status := t.Execute(nil, "docker", args...)
		if status != 0 {
			t.Errorf("docker %q: %s", args, errs)
		}
		return out
	}
	docker("rmi", tag)
	docker("load", "--input", file)
	defer docker("rmi", tag)
	if got := docker("image", "inspect", "--format", "{{.Architecture}}", tag); got != arch+"\n" {
		t.Errorf("the image %s is for %s", tag, got)
	}
	if arch == runtime.GOARCH {
		if got := docker("run", "--rm", "--network", "none", tag, "--version"); !strings.HasPrefix(got, "redraft ") {
			t.Errorf("the image prints the version %q", got)
		}
	}
}
