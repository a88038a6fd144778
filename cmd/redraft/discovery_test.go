package main

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestNodeNames(t *testing.T) {
	lookup := func(_ context.Context, _, host string) (ips []netip.Addr, err error) {
		for _, text := range map[string][]string{"all": {"10.0.0.2", "::ffff:10.0.0.1", "fd00::1"}, "six": {"fd00::2"}, "one": {"10.0.0.1"}}[host] {
			ips = append(ips, netip.MustParseAddr(text))
		}
		if ips == nil {
			err = errors.New("no such host")
		}
		return ips, err
	}
	for _, test := range []struct {
		join, own string
		raftPort  int64
		want      string
		fails     bool
	}{
		{join: "all:6379", own: "pod:16379", want: "10.0.0.1:16379 10.0.0.2:16379"},
		{join: "all:6379", own: "[fd00::1]:16379", want: "[fd00::1]:16379"},
		{join: "six:6379,one:7000", own: "10.0.0.1:17000", want: "10.0.0.1:17000 [fd00::2]:16379"},
		{join: "all:6379,one:6379", raftPort: 9, want: "10.0.0.1:9 10.0.0.2:9"},
		{join: "one:6379,missing:6379", want: "10.0.0.1:16379", fails: true},
	} {
		names := joinResolver{targets: strings.Split(test.join, ","), raftPort: test.raftPort, own: test.own, lookup: lookup}
		got, err := names.clusterAddresses(context.Background())
		if strings.Join(got, " ") != test.want || (err != nil) != test.fails {
			t.Errorf("%+v: got %q and %v", test, got, err)
		}
	}
}

func TestBootstrapExpectRefusals(t *testing.T) {
	for flags, want := range map[string]string{
		"--bootstrap-expect 3":                             "needs --join",
		"--bootstrap-expect 1 --join a:1":                  "for a single node",
		"--bootstrap-expect 3 --join a:1 --replica":        "is for voters",
		"--bootstrap-expect 3 --join a:1 --restore my.rdb": "only empty clusters",
	} {
		_, text, status := execute(t, nil, program, append(strings.Fields(flags), "--check-config")...)
		if status == 0 || !strings.Contains(text, want) {
			t.Errorf("%s: got %q, want an error with %q", flags, text, want)
		}
	}
}

// identicalNodes returns three nodes whose flags differ only in the address that they bind. They are not started.
func identicalNodes(t *testing.T) []*process {
	ports := freePorts(t, 2)
	port, hosts := strconv.Itoa(ports[0]), []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"}
	join := strings.Join(hosts, ":"+port+",") + ":" + port
	var nodes []*process
	for i, host := range hosts {
		p := newNode(t, "node"+strconv.Itoa(i+1), "--port", port, "--raft-port", strconv.Itoa(ports[1]), "--bind", host,
			"--bootstrap-expect", "3", "--join", join, "--replace-timeout", "1000")
		p.addr = host + ":" + port
		nodes = append(nodes, p)
	}
	return nodes
}

// memberIDs returns the ids of the members that a node knows, and how many of them are voters.
func memberIDs(p *process) (ids []string, voters int, err error) {
	answer, err := p.ask("RAFT", "MEMBERS")
	members, _ := answer.([]any)
	for _, m := range members {
		id, _ := field(m, "id").(string)
		if ids = append(ids, id); field(m, "voter") == int64(1) {
			voters++
		}
	}
	return ids, voters, err
}

// TestBootstrapExpect: three nodes form a cluster. One is replaced by an empty one at its address, which is ready only when it has
// taken the place of the old one. Then the old directory comes back in its place, and joins anew by itself.
func TestBootstrapExpect(t *testing.T) {
	t.Parallel()
	changesAddresses(t)
	nodes := identicalNodes(t)
	for _, p := range nodes {
		p.start()
	}
	nodes[0].ready().must("SET", "key", "value")
	p := nodes[1].ready()
	nodes[2].ready()
	kept := p.dir() + ".old"
	for i, swap := range []func() error{
		func() error { return os.Rename(p.dir(), kept) },
		func() error { return errors.Join(os.RemoveAll(p.dir()), os.Rename(kept, p.dir())) },
	} {
		old, err := p.status("node_id")
		p.kill()
		if err := errors.Join(err, swap()); err != nil {
			t.Fatal(err)
		}
		if asInProduction(p).start(); i == 0 {
			expectNoWriteAlone(p, nodes[0])
		}
		p.ready().expect([]string{"key"}, []string{"value"})
		if ids, voters, err := memberIDs(p); err != nil || len(ids) != 3 || voters != 3 || slices.Contains(ids, old) {
			t.Fatalf("after %s was replaced, the members are %q, with %d voters (%v)", old, ids, voters, err)
		}
		logOnce(t, nodes, `the earlier node at `+p.addr+` \(id `+old+`\) was removed from the cluster`)
	}
	if !strings.Contains(p.logText(), "joins it again as a new member") {
		t.Errorf("the log does not say that the node was removed:\n%s", p.logText())
	}
}
