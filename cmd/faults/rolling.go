package faults

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

// leastReplacements is the number of replacements without a pause that a run needs in order to count.
const leastReplacements = 2

// leaseOver is how long after the death of a node no leader has a lease that needed that node.
const leaseOver = 500 * time.Millisecond

// replaceInTurn replaces one node after the other by one with an empty directory. Between two of them it waits for nothing but
// `redraft ping --safe-to-stop` on the node that goes next. While that node is down, every group must have a majority.
func (i *injector) replaceInTurn() {
	for count, n := range i.others(nil) {
		if count >= leastReplacements && !time.Now().Before(i.until) {
			return
		}
		err := awaitFor(settleTimeout, 20*time.Millisecond, n.ID+" does not become safe to stop", func() error { return safeToStop(n) })
		if err == nil {
			i.stop(n)
			time.Sleep(leaseOver)
			err = await("a majority is lost without "+n.ID+", which was safe to stop", i.checkMajorities)
		}
		if err != nil {
			i.violations = errors.Join(i.violations, err)
			return
		}
		if i.chance(60) {
			i.change("REMOVE", n) // otherwise the node is a member that has lost its directory
		}
		i.note("start %s with an empty directory", n.ID)
		i.recordError(i.renew(n))
		i.replaced++
	}
}

// safeToStop runs `redraft ping --safe-to-stop` on the machine of a node.
func safeToStop(n *node.Node) error {
	host, port, _ := net.SplitHostPort(n.Addr)
	var out bytes.Buffer
	cmd := exec.Command(n.Bin, "ping", "--host", host, "--port", port, "--safe-to-stop")
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := n.Launch(cmd); err != nil {
		return err
	}
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("%w: %s", err, bytes.TrimSpace(out.Bytes()))
	}
	return nil
}

// checkMajorities returns nil if group 0 and all groups with slots have a majority.
func (c *cluster) checkMajorities() error {
	leads := c.leader()
	if leads == nil {
		return errors.New("nobody leads")
	}
	if !c.spread {
		_, err := leads.Ask(waitTimeout, "DEL", "missing")
		return err
	}
	groups, err := c.groups()
	for _, g := range groups {
		answers := func(n *node.Node) bool {
			_, err := readCopy(n, g.number, false)
			return err == nil
		}
		if (g.number == 0 || len(g.slots) > 0) && !slices.ContainsFunc(c.nodes, answers) {
			return fmt.Errorf("no member of group %d can read", g.number)
		}
	}
	return err
}
