//go:build !linux

package suspend

import (
	"bytes"
	"os/exec"
	"strconv"
	"time"
)

// await asks ps for the state of the process. Without waitid, waiting for the process would consume the exit status that its owner needs.
func await(pid int) {
	for ; ; time.Sleep(time.Millisecond) {
		state, err := exec.Command("ps", "-o", "state=", "-p", strconv.Itoa(pid)).Output()
		if err != nil || bytes.ContainsAny(state, "TZ") {
			return
		}
	}
}
