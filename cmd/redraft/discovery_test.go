package main

import (
	"context"
	"errors"
	"net/netip"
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
