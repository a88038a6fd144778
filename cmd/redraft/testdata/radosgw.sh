#!/usr/bin/env bash
# Runs a command against a real S3 server: the radosgw of a Ceph cluster that has one node and keeps its data in memory. All of it runs in
# a new network namespace that has only loopback. The command finds the endpoint in REDRAFT_TEST_S3.
#
#   radosgw.sh go test -run RealServer ./cmd/redraft/internal/objects
#
# It needs root, and Debian's radosgw, ceph-mon, ceph-osd and iproute2.
set -euo pipefail

if [ "${1:-}" != --isolated ]; then
  for program in radosgw radosgw-admin ceph ceph-mon ceph-osd monmaptool ip unshare; do
    command -v "$program" >/dev/null || { echo "$program is missing (Debian: radosgw ceph-mon ceph-osd iproute2)" >&2; exit 1; }
  done
  exec unshare --net "$0" --isolated "$@"
fi
shift
ip link set lo up

# These are the keys in package objectstest.
access_key=REDRAFTTESTACCESSKEY
secret_key=redraft/test+secret/key
port=7480

dir=$(mktemp -d)
daemons=()
finish() {
  exec 2>/dev/null # the shell would report each daemon that is killed
  [ ${#daemons[@]} = 0 ] || kill -KILL "${daemons[@]}" || true
  wait
  rm -rf "$dir"
}
trap finish EXIT

# step runs a step of the setup, and shows the logs only if it fails.
step() {
  timeout 90 "$@" >>"$dir/setup.log" 2>&1 || { echo "$1 has failed:" >&2; tail -n 20 "$dir"/*.log >&2; exit 1; }
}

start() {
  "$@" -f >>"$dir/setup.log" 2>&1 &
  daemons+=($!)
}

fsid=$(cat /proc/sys/kernel/random/uuid)
export CEPH_CONF=$dir/ceph.conf
cat >"$CEPH_CONF" <<CONF
[global]
fsid = $fsid
mon host = v1:127.0.0.1:6789
public addr = 127.0.0.1
auth cluster required = none
auth service required = none
auth client required = none
run dir = $dir
crash dir = $dir
log file = $dir/\$name.log
mon cluster log file = $dir/cluster.log
mon data = $dir/mon
mon data avail crit = 0
osd data = $dir/osd
osd objectstore = memstore
memstore device bytes = 4294967296
osd pool default size = 1
osd pool default pg num = 1
osd pool default pgp num = 1
osd crush chooseleaf type = 0
osd crush update on start = false
osd class update on start = false
rgw data = $dir
rgw frontends = beast endpoint=127.0.0.1:$port
rgw thread pool size = 32
CONF

mkdir "$dir/mon" "$dir/osd"
step monmaptool --create --fsid "$fsid" --addv a '[v1:127.0.0.1:6789]' "$dir/monmap"
step ceph-mon --mkfs -i a --monmap "$dir/monmap"
start ceph-mon -i a
step ceph osd create
step ceph osd crush add osd.0 1 root=default # an OSD that does this itself may ask too early, and then exits
step ceph-osd --mkfs -i 0
start ceph-osd -i 0
step radosgw-admin user create --uid test --display-name test --access-key "$access_key" --secret-key "$secret_key" --max-buckets 0
start radosgw
step bash -c "until (exec 3<>/dev/tcp/127.0.0.1/$port); do sleep 0.2; done"

radosgw --version
REDRAFT_TEST_S3=http://127.0.0.1:$port "$@"
