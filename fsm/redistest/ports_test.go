package redistest

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// TestPortsAreBelowThoseOfTheKernel: Linux must not give a port, or its cluster port, to an outgoing connection.
func TestPortsAreBelowThoseOfTheKernel(t *testing.T) {
	const kernelFirst = 32768 // the default of net.ipv4.ip_local_port_range
	for range 100 {
		first := FreePorts(t, 3)
		if first < firstPort || first+2 > lastPort || first+2+clusterPortOffset >= kernelFirst {
			t.Fatalf("got three ports from %d on", first)
		}
	}
}

// TestClaimHoldsAcrossProcesses: another process must not get a claimed port, although nothing listens there.
func TestClaimHoldsAcrossProcesses(t *testing.T) {
	const variable = "REDRAFT_TEST_CLAIM"
	if port, err := strconv.Atoi(os.Getenv(variable)); err == nil {
		_, err := claimRange(port, 1)
		fmt.Println("in use:", errors.Is(err, syscall.EADDRINUSE))
		return
	}
	first := FreePorts(t, 2)
	for port := first; port < first+2; port++ {
		other := exec.Command(os.Args[0], "-test.run", "^"+t.Name()+"$")
		other.Env = append(os.Environ(), variable+"="+strconv.Itoa(port))
		if out, err := other.CombinedOutput(); err != nil || !strings.Contains(string(out), "in use: true") {
			t.Errorf("another process claims port %d: %v\n%s", port, err, out)
		}
	}
}

// TestBusyPortIsNotClaimed: a listener at any address, including at the cluster port, must be noticed.
func TestBusyPortIsNotClaimed(t *testing.T) {
	for _, offset := range []int{0, clusterPortOffset} {
		port, release, err := ClaimPorts(1)
		if err != nil {
			t.Fatal(err)
		}
		l, err := net.Listen("tcp", "127.0.0.2:"+strconv.Itoa(port+offset))
		release()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := claimRange(port, 1); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("claiming port %d while %v listens: got %v, want EADDRINUSE", port, l.Addr(), err)
		}
		_ = l.Close()
	}
}

// TestReleasedPortsComeBack: a process must be able to use more ports in turn than there are.
func TestReleasedPortsComeBack(t *testing.T) {
	for range lastPort - firstPort + 2 {
		_, release, err := ClaimPorts(1)
		if err != nil {
			t.Fatal(err)
		}
		release()
	}
}
