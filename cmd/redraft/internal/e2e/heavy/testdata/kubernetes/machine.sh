#!/usr/bin/env bash
# One machine of cluster.sh, with its own containerd, kubelet and kube-proxy. It runs as the first process of new namespaces. $1 is its
# number, from 1 to 3.
set -euo pipefail
number=$1
name=machine-$number
dir=$REDRAFT_KUBERNETES/$name

# enter_cgroups moves this process into a new cgroup below its current one, in each hierarchy.
enter_cgroups() {
  local controllers path new
  while IFS=: read -r _ controllers path; do
    new=/sys/fs/cgroup/${controllers#name=}$path/redraft-$(basename "$REDRAFT_KUBERNETES")-$name
    [ -n "$controllers" ] || continue
    mkdir "$new"
    if [ "$controllers" = cpuset ]; then
      cat "$new/../cpuset.cpus" >"$new/cpuset.cpus"
      cat "$new/../cpuset.mems" >"$new/cpuset.mems"
    fi
    echo $$ >"$new/cgroup.procs"
  done <<<"$(cat /proc/self/cgroup)"
}

# mount_cgroups shows the machine its own cgroups as the roots of the hierarchies, and hides all others.
mount_cgroups() {
  local controllers
  umount --recursive /sys
  mount -t sysfs -o ro sysfs /sys
  mount -t tmpfs cgroups /sys/fs/cgroup
  while IFS=: read -r _ controllers _; do
    [ -n "$controllers" ] || continue
    mkdir "/sys/fs/cgroup/${controllers#name=}"
    mount -t cgroup -o "${controllers/name=/none,name=}" cgroup "/sys/fs/cgroup/${controllers#name=}"
  done </proc/self/cgroup
}

# The kubelet insists on certain values of some settings that apply to the whole kernel. It gets to see these values in ordinary files,
# and all real settings are read-only, except for those of the network namespace.
protect_kernel() {
  local setting
  mount --bind /proc/sys/net /proc/sys/net
  mount --rbind /proc/sys /proc/sys
  mount -o remount,bind,ro /proc/sys
  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 kernel/keys/root_maxkeys=1000000 \
    kernel/keys/root_maxbytes=25000000; do
    echo "${setting#*=}" >"$dir/${setting//\//.}"
    mount --bind "$dir/${setting//\//.}" "/proc/sys/${setting%=*}"
  done
}

# Not all paths of the kubelet, containerd and the CNI plugins can be configured.
mount_directories() {
  mkdir -p "$dir"/{lib,log}
  mount --bind "$dir/lib" /var/lib
  mount --bind "$dir/log" /var/log
  mount -t tmpfs run /run
  mount --make-rshared /
}

join_network() {
  until ip link set eth0 up 2>/dev/null; do sleep 0.1; done
  ip link set lo up
  ip address add "192.0.2.1$number/24" dev eth0
  ip route add default via 192.0.2.1
  for other in 1 2 3; do
    [ $other = "$number" ] || ip route add "10.244.$other.0/24" via "192.0.2.1$other"
  done
  echo 1 >/proc/sys/net/ipv4/ip_forward
  mkdir "$dir/cni"
  cat >"$dir/cni/pods.conflist" <<CONF
{"cniVersion": "0.4.0", "name": "pods", "plugins": [
  {"type": "ptp", "ipam": {"type": "host-local", "subnet": "10.244.$number.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}
]}
CONF
}

start_containerd() {
  cat >"$dir/containerd.toml" <<CONF
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.zfs"]
[grpc]
address = "$dir/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "redraft-test/pause:$(basename "$REDRAFT_KUBERNETES")"
disable_apparmor = true
restrict_oom_score_adj = true
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "/usr/lib/cni"
conf_dir = "$dir/cni"
CONF
  containerd --config "$dir/containerd.toml" >"$dir-containerd.log" 2>&1 &
  until [ -S "$dir/containerd.sock" ]; do sleep 0.1; done
}

start_kubelet() {
  cat >"$dir/kubelet.yaml" <<CONF
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix://$dir/containerd.sock
volumePluginDir: $dir/flex
clusterDNS: [192.0.2.1]
clusterDomain: cluster.local
resolvConf: ""
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
protectKernelDefaults: true
oomScoreAdj: 0
failCgroupV1: false
failSwapOn: false
evictionHard: {memory.available: 100Mi}
imageGCHighThresholdPercent: 100
CONF
  kubelet --config "$dir/kubelet.yaml" --kubeconfig "$KUBECONFIG" --feature-gates "$GATES" --node-ip "192.0.2.1$number" \
    --node-labels "topology.kubernetes.io/zone=zone-$number" >"$dir-kubelet.log" 2>&1 &
}

start_proxy() {
  kube-proxy --kubeconfig "$KUBECONFIG" --proxy-mode iptables --cluster-cidr 10.244.0.0/16 --conntrack-max-per-core 0 \
    --oom-score-adj 0 >"$dir-kube-proxy.log" 2>&1 &
}

if [ "${2:-}" != --in-cgroups ]; then
  enter_cgroups
  exec unshare --cgroup "$0" "$number" --in-cgroups
fi
mkdir "$dir"
echo "$name" >/proc/sys/kernel/hostname
mount_cgroups
protect_kernel
mount_directories
join_network
start_containerd
start_kubelet
start_proxy
wait
