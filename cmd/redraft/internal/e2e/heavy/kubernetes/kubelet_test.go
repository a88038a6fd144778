//go:build linux

package kubernetes

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// kubelet runs pods as Docker containers, in a network that has no route to any other network.
type kubelet struct {
	t    *harness.T
	name string     // the name of the image and the network
	last netip.Addr // as in Kubernetes, each start of a pod takes a new address
}

// newKubelet builds the image, and creates the network. It skips the test without Docker or root.
func newKubelet(t *harness.T, subnet netip.Prefix) *kubelet {
	if _, err := docker("version"); err != nil || os.Geteuid() != 0 {
		t.Skip("skipped: this test needs root and a Docker engine")
	}
	k := &kubelet{t: t, name: "redraft-test-" + strings.ToLower(rand.Text()[:8]), last: subnet.Addr().Next()}
	dir := t.TempDir()
	check(t, os.Mkdir(filepath.Join(dir, "bin"), 0o755))
	check(t, os.WriteFile(filepath.Join(dir, "bin/redraft"), readFile(t, t.Program()), 0o755))
	for _, name := range []string{"Dockerfile", "LICENSE"} {
		check(t, os.WriteFile(filepath.Join(dir, name), []byte(t.ReadRepository(name)), 0o644))
	}
	k.must("build", "--no-cache", "--target", "runtime", "--tag", k.name, dir)
	t.Cleanup(func() { _, _ = docker("rmi", k.name) })
	k.must("network", "create", "--internal", "--subnet", subnet.String(), k.name)
	t.Cleanup(func() { _, _ = docker("network", "rm", k.name) })
	return k
}

func docker(args ...string) (string, error) { return output(exec.Command("docker", args...)) }

func (k *kubelet) must(args ...string) string {
	k.t.Helper()
	out, err := docker(args...)
	check(k.t, err)
	return strings.TrimSpace(out)
}

// pod is a pod of the StatefulSet through all its restarts. It is a harness.Machine.
type pod struct {
	t         *harness.T
	kubelet   *kubelet
	name      string
	container string
	claim     string   // the directory of its volume
	objects   *objects // the objects from which it was last started
	network   atomic.Pointer[podNetwork]
}

// podNetwork is the network namespace of one start of a pod, and the pod's address there.
type podNetwork struct {
	namespace *os.File
	addr      netip.Addr
}

// newPod starts the next pod of a StatefulSet.
func (k *kubelet) newPod(o *objects, ordinal int) *pod {
	name := fmt.Sprint(o.set.Name, "-", ordinal)
	p := &pod{t: k.t, kubelet: k, name: name, container: k.name + "-" + name, claim: k.t.TempDir()}
	k.t.Cleanup(func() {
		if k.t.Failed() {
			log, _ := exec.Command("docker", "logs", "--tail", "30", p.container).CombinedOutput()
			k.t.Logf("the log of %s:\n%s", name, log)
		}
		_, _ = docker("rm", "--force", p.container)
	})
	p.start(o)
	return p
}

// hostname returns the name that Kubernetes' DNS gives to the pod.
func (p *pod) hostname() string {
	return p.name + "." + p.objects.set.Spec.ServiceName + "." + namespace + ".svc"
}

// start creates the pod's container, and waits until its liveness probe succeeds.
func (p *pod) start(o *objects) {
	k := p.kubelet
	p.objects = o
	k.last = k.last.Next()
	args := []string{"run", "--detach", "--name", p.container, "--no-healthcheck", "--network", k.name, "--ip", k.last.String(),
		"--dns", "127.0.0.1", "--network-alias", o.set.Spec.ServiceName, "--network-alias", p.hostname()}
	for name, value := range o.environment(p.name) {
		args = append(args, "--env", name+"="+value)
	}
	k.must(slices.Concat(args, p.limitFlags(), p.mountFlags(), []string{k.name}, o.arguments(p.name))...)
	file, err := os.Open("/proc/" + k.must("inspect", "--format", "{{.State.Pid}}", p.container) + "/ns/net")
	check(p.t, err)
	p.network.Store(&podNetwork{file, k.last}) // clients may still use the previous file, so the garbage collector closes it
	p.await(o.container().LivenessProbe)
}

// limitFlags returns Docker's flags for the memory limit and the security contexts.
func (p *pod) limitFlags() []string {
	c := p.objects.container()
	user := p.objects.set.Spec.Template.Spec.SecurityContext
	return []string{
		fmt.Sprint("--memory=", c.Resources.Limits.Memory().Value()),
		fmt.Sprintf("--user=%d:%d", *user.RunAsUser, *user.RunAsGroup),
		fmt.Sprint("--group-add=", *user.FSGroup),
		fmt.Sprint("--read-only=", *c.SecurityContext.ReadOnlyRootFilesystem),
		fmt.Sprint("--security-opt=no-new-privileges=", !*c.SecurityContext.AllowPrivilegeEscalation),
		fmt.Sprint("--cap-drop=", c.SecurityContext.Capabilities.Drop[0]),
	}
}

// mountFlags prepares the volumes, and returns Docker's flags for them. As in Kubernetes, they belong to root and to fsGroup.
func (p *pod) mountFlags() (flags []string) {
	dirs := p.objects.volumes(p.claim)
	group := *p.objects.set.Spec.Template.Spec.SecurityContext.FSGroup
	for _, m := range p.objects.container().VolumeMounts {
		check(p.t, exec.Command("chgrp", "-R", fmt.Sprint(group), dirs[m.Name]).Run())
		check(p.t, os.Chmod(dirs[m.Name], os.ModeSetgid|0o770))
		flags = append(flags, fmt.Sprintf("--mount=type=bind,source=%s,target=%s,readonly=%t", dirs[m.Name], m.MountPath, m.ReadOnly))
	}
	return flags
}

// exec runs a command in the pod.
func (p *pod) exec(command ...string) (string, error) {
	return docker(append([]string{"exec", p.container}, command...)...)
}

// stop sends SIGTERM, and removes the container. The node must exit cleanly.
func (p *pod) stop() {
	k := p.kubelet
	k.must("stop", "-t", fmt.Sprint(*p.objects.set.Spec.Template.Spec.TerminationGracePeriodSeconds), p.container)
	if status := k.must("wait", p.container); status != "0" {
		p.t.Fatalf("%s has exited with status %s", p.name, status)
	}
	k.must("rm", p.container)
}

func (p *pod) awaitReady() { p.await(p.objects.container().ReadinessProbe) }

// await waits until a probe succeeds.
func (p *pod) await(probe *corev1.Probe) {
	get := probe.HTTPGet
	redistest.Eventually(p.t, get.Path+" of "+p.name, func() error {
		_, err := p.get(string(get.Scheme), p.objects.port(get.Port.StrVal), get.Path, time.Duration(probe.TimeoutSeconds)*time.Second)
		return err
	})
}

// get fetches a page from the pod. Like the kubelet, it has no certificate and checks none.
func (p *pod) get(scheme, port, path string, timeout time.Duration) (string, error) {
	transport := &http.Transport{DialContext: p.DialContext, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	response, err := (&http.Client{Transport: transport, Timeout: timeout}).Get(scheme + "://" + net.JoinHostPort(p.name, port) + path)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, body)
	}
	return string(body), err
}

// DialContext connects to a port at the current address of the pod, from within its network namespace. It ignores the host in addr.
func (p *pod) DialContext(ctx context.Context, _, addr string) (conn net.Conn, err error) {
	_, port, _ := net.SplitHostPort(addr)
	network := p.network.Load()
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked, so the thread ends with the goroutine
		err = unix.Setns(int(network.namespace.Fd()), unix.CLONE_NEWNET)
		if err == nil {
			conn, err = new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(network.addr.String(), port))
		}
		runtime.KeepAlive(network)
	}()
	<-done
	return conn, err
}

// Start fails: only Docker starts processes in a pod.
func (p *pod) Start(*exec.Cmd) error { return errors.ErrUnsupported }
