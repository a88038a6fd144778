//go:build linux

package operations

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/cmd/redraft/internal/policy"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/node"
)

// TestOperationsDist runs `make dist`, and installs what it has built. It builds for the architecture of this machine, and in the long form
// for all, and twice. The images are built only where a Docker engine answers.
func TestOperationsDist(t *testing.T) { harness.Processes(t, testOperationsDist) }

func testOperationsDist(t *harness.T) {
	harness.RequireOperations(t)
	harness.RequirePrograms(t, "make", "dpkg", "dpkg-deb")
	h := newHosts(t, 1)[0]
	archs := []string{runtime.GOARCH}
	image := "no"
	if harness.Nightly() {
		archs = []string{"amd64", "arm64"}
	}
	if exec.Command("docker", "version").Run() == nil {
		image = "yes"
	}
	dist := t.TempDir()
	repo := "redraft-test-" + strings.ToLower(rand.Text())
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
	h.must("rm -rf /usr/local/redraft; mkdir /usr/local/redraft; tar -xf " + archive + " -C /usr/local/redraft --strip-components 1")
	want := "CONTRIBUTING.md LICENSE README.md SECURITY.md bin/redraft library-licenses.txt share/bash-completion/completions/redraft " +
		"share/fish/vendor_completions.d/redraft.fish share/man/man1/redraft.1 share/redraft/install_server.sh " +
		"share/redraft/redraft.conf share/redraft/redraft@.service share/zsh/site-functions/_redraft"
	files := h.must("tar -tf " + archive + " | sed 's|^" + name + "/||' | grep -vE '/$|^(docs|fsm)/'")
	if got := strings.Join(strings.Fields(files), " "); got != want {
		h.t.Errorf("%s has %s, want %s", archive, got, want)
	}
	checkManual(h, "/usr/local/redraft")
	h.must("cat /usr/local/redraft/library-licenses.txt", "github.com/hashicorp/raft@", "Mozilla Public License")
	// e_machine of the ELF header is 62 for amd64 and 183 for arm64.
	h.must("od -An -tu2 -j18 -N2 /usr/local/redraft/bin/redraft", map[string]string{"amd64": " 62\n", "arm64": " 183\n"}[arch])
	if arch == runtime.GOARCH {
		checkShellFiles(h, "/usr/local/redraft", "redraft.1", "site-functions")
		startThreeNodes(h, "/usr/local/redraft", 7000)
		h.must("systemctl stop 'redraft@*'; cd /etc/systemd/system; rm -r redraft@* */redraft@* /usr/local/redraft")
	}
}

// checkPackage installs a Debian package, sets up three nodes, installs the package again, and removes it.
func checkPackage(h *host, file, version string) {
	h.t.Helper()
	const links = "find /etc/systemd /run/systemd -type l -name 'redraft*' | sort"
	install := "dpkg --path-include='*' -i " + file // in many containers, dpkg is set up to leave out documents
	h.must(install+"; redraft --version", "install_server.sh", "redraft "+node.Version+" ")
	h.must("dpkg-query --show redraft", strings.ReplaceAll(version, "-", "~"))
	h.must("cd /; md5sum -c /var/lib/dpkg/info/redraft.md5sums", "usr/bin/redraft: OK")
	checkManual(h, "/usr/share/doc/redraft")
	checkShellFiles(h, "/usr", "redraft.1.gz", "vendor-completions")
	h.verifyUnit("redraft@6379.service") // the template alone
	startThreeNodes(h, "/usr", 6379)
	h.must("test ! -e /etc/systemd/system/redraft@.service")
	h.must(install+"; redis-cli PING; "+links, "one at a time", "PONG", "redraft@6379", "redraft@6380", "redraft@6381")
	h.must("dpkg --remove redraft; test ! -e /usr/bin/redraft; test ! -e /usr/share/doc/redraft")
	if left := h.must(links); left != "" {
		h.t.Errorf("the package has left these links:\n%s", left)
	}
	h.mustFail("redis-cli PING", "refused")
	h.must("dpkg --purge redraft; ls /etc/redraft/6379.conf /var/lib/redraft/6379/node.json")
}

// checkManual checks that a directory of the host has the manual and the chart, and that no link is dead or leaves the directory.
func checkManual(h *host, dir string) {
	h.t.Helper()
	h.must("cmp README.md " + dir + "/README.md; diff -r docs/deploy/chart " + dir + "/docs/deploy/chart")
	if broken, err := policy.BrokenLinks(os.DirFS(fmt.Sprintf("/proc/%d/root%s", h.pid, dir))); err != nil || len(broken) > 0 {
		h.t.Errorf("%s has the dead links %q (error %v); docs/deploy/install_files.sh lists what is installed", dir, broken, err)
	}
}

// checkShellFiles checks that the man page and the completions below a prefix are those of the program there.
func checkShellFiles(h *host, prefix, manPage, zshDir string) {
	h.t.Helper()
	for subcommand, file := range map[string]string{
		"man":             "man/man1/" + manPage,
		"completion bash": "bash-completion/completions/redraft",
		"completion zsh":  "zsh/" + zshDir + "/_redraft",
		"completion fish": "fish/vendor_completions.d/redraft.fish",
	} {
		if h.must("zcat -f "+prefix+"/share/"+file) != h.must(prefix+"/bin/redraft "+subcommand, "redraft") {
			h.t.Errorf("%s is not the output of redraft %s", file, subcommand)
		}
	}
}

// startThreeNodes sets up a cluster of three services from the files below a prefix, at consecutive ports, and uses it.
func startThreeNodes(h *host, prefix string, first int) {
	h.t.Helper()
	for port := first; port < first+3; port++ {
		h.must(fmt.Sprintf("cd /; %s/share/redraft/install_server.sh --yes --no-start --port %d", prefix, port))
		if port != first {
			h.must(fmt.Sprintf("echo join 127.0.0.1:%d >>/etc/redraft/%d.conf", first, port))
		}
		h.must(fmt.Sprintf("systemctl start redraft@%d", port))
	}
	script := fmt.Sprintf("redis-cli -p %d RAFT MEMBERS; redis-cli -p %d SET k hello; redis-cli -p %d GET k", first, first+1, first+2)
	redistest.Eventually(h.t, "three voters to serve clients", func() error {
		out, _ := h.run(script)
		return hasInOrder(out, []string{"voter\n1", "voter\n1", "voter\n1", "OK", "hello"})
	})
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
