#!/usr/bin/env bash
# Runs a command next to a real Kubernetes cluster with three machines, each in a zone of its own. `make kubernetes-shell` builds the
# programs in PROGRAMS, and starts a shell this way.
#
#   cluster.sh PROGRAMS COMMAND...
#
# The command has kubectl, helm and load-image in its PATH, resolves the cluster's DNS names, and reaches its pods and Services. GATES
# sets feature gates, as in GATES=MaxUnavailableStatefulSet=false. The components log to the directory in REDRAFT_KUBERNETES.
#
# Everything runs in new network, mount and PID namespaces, with no route out, and ends with the command. It needs root, Docker to build
# images, and Debian's containerd, containernetworking-plugins, iptables, iproute2 and openssl.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)

if [ "${1:-}" != --isolated ]; then
  for program in docker containerd ctr runc iptables ip unshare nsenter openssl /usr/lib/cni/ptp; do
    command -v "$program" >/dev/null || {
      echo "$program is missing (Debian: docker.io containerd containernetworking-plugins iptables iproute2 openssl)" >&2
      exit 1
    }
  done
  [ -d /sys/fs/cgroup/memory ] || { echo "this script needs version 1 of cgroups; run it in a virtual machine that has them" >&2; exit 1; }
  PATH=$(realpath "$1"):$here:$PATH
  shift
  export REDRAFT_KUBERNETES=$(mktemp -d)
  finish() {
    find /sys/fs/cgroup -depth -type d -path "*/redraft-$(basename "$REDRAFT_KUBERNETES")-*" -delete
    rm -rf "$REDRAFT_KUBERNETES"
  }
  trap finish EXIT
  unshare --net --mount --pid --mount-proc --kill-child "$0" --isolated "$@"
  exit
fi
shift

dir=$REDRAFT_KUBERNETES
control=192.0.2.1
export KUBECONFIG=$dir/kubeconfig KUBECACHEDIR=$dir/cache HELM_CACHE_HOME=$dir/helm HELM_CONFIG_HOME=$dir/helm HELM_DATA_HOME=$dir/helm
export GATES=${GATES:-}

# start runs a component in the background, out of reach of Ctrl-C. Its first argument names its log.
start() { setsid "${@:2}" </dev/null >"$dir/$1.log" 2>&1 & }

# await repeats a command for up to five minutes, until it succeeds.
await() {
  local end=$((SECONDS + 300))
  until "$@" >"$dir/await.log" 2>&1; do
    [ $SECONDS -lt $end ] || { echo "timed out: $*" >&2; tail -n 10 "$dir"/*.log >&2; exit 1; }
    sleep 1
  done
}

create_network() {
  ip link set lo up
  ip link add machines type bridge
  ip address add $control/24 dev machines
  ip link set machines up
  ip route add 10.96.0.0/16 via 192.0.2.11 # the first machine's kube-proxy leads to the Services
  printf 'nameserver %s\nsearch default.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n' $control >"$dir/resolv.conf"
  mount --bind "$dir/resolv.conf" /etc/resolv.conf
}

# All components share one token with full rights. Service accounts are subject to RBAC.
create_credentials() {
  local token
  token=$(openssl rand -hex 16)
  echo "$token,admin,admin,system:masters" >"$dir/tokens.csv"
  openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=kubernetes -addext "subjectAltName=IP:$control,IP:10.96.0.1" \
    -keyout "$dir/api.key" -out "$dir/api.crt" 2>/dev/null
  install -m 600 /dev/stdin "$KUBECONFIG" <<CONF
apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "https://$control:6443", certificate-authority: $dir/api.crt}}]
users: [{name: admin, user: {token: "$token"}}]
contexts: [{name: test, context: {cluster: test, user: admin}}]
current-context: test
CONF
}

start_control_plane() {
  start etcd etcd --data-dir "$dir/etcd" --unsafe-no-fsync --listen-client-urls http://127.0.0.1:12379 \
    --advertise-client-urls http://127.0.0.1:12379
  start kube-apiserver kube-apiserver --etcd-servers http://127.0.0.1:12379 --advertise-address $control --feature-gates "$GATES" \
    --tls-cert-file "$dir/api.crt" --tls-private-key-file "$dir/api.key" --token-auth-file "$dir/tokens.csv" --authorization-mode RBAC \
    --service-account-issuer https://kubernetes.default.svc --service-account-key-file "$dir/api.key" \
    --service-account-signing-key-file "$dir/api.key" --service-cluster-ip-range 10.96.0.0/16 --kubelet-preferred-address-types InternalIP
  await kubectl get --raw /readyz
  start kube-controller-manager kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 \
    --feature-gates "$GATES" --root-ca-file "$dir/api.crt" --flex-volume-plugin-dir "$dir/flex"
  start kube-scheduler kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 --feature-gates "$GATES"
  # Answers are cached for 30 seconds, as in the clusters that kubeadm creates.
  cat >"$dir/Corefile" <<CONF
. {
  errors
  kubernetes cluster.local in-addr.arpa {
    kubeconfig $KUBECONFIG
    ttl 30
  }
  cache 30
  loadbalance
}
CONF
  start coredns coredns -conf "$dir/Corefile"
}

# start_machine starts the machine with the number $1, and connects it to the network.
start_machine() {
  start "machine-$1" unshare --net --mount --uts --ipc --pid --mount-proc --kill-child "$here/machine.sh" "$1"
  local pid=$!
  await test -e "$dir/machine-$1"
  ip link add "machine-$1" master machines up type veth peer name eth0 netns $pid
  ip route add "10.244.$1.0/24" via "192.0.2.1$1"
}

# Each machine gets a stock of local volumes. A volume is used only once, so a new claim always starts empty.
print_volumes() {
  cat <<CONF
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
CONF
  for volume in {1..3}-{1..40}; do
    mkdir -p "$dir/volumes/$volume"
    cat <<CONF
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: volume-$volume}
spec:
  storageClassName: local
  capacity: {storage: 100Gi}
  accessModes: [ReadWriteOnce]
  local: {path: $dir/volumes/$volume}
  nodeAffinity:
    required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [machine-${volume%-*}]}]}]}
CONF
  done
}

load_pause_image() {
  local image=redraft-test/pause:$(basename "$dir")
  tar -c -C "$(dirname "$(command -v pause)")" pause | docker import --change 'ENTRYPOINT ["/pause"]' - "$image" >/dev/null
  await load-image "$image"
  docker rmi "$image" >/dev/null
}

create_network
create_credentials
start_control_plane
for machine in 1 2 3; do start_machine $machine; done
print_volumes | kubectl create -f - >/dev/null
load_pause_image
await kubectl wait --for condition=Ready node/machine-{1,2,3}
await kubectl get serviceaccount default
"$@"
