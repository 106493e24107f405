#!/bin/sh
# Process 1 of a node. The kernel's command line sets NUMBER. The root is the Debian root, read-only; /var is the node's disk.
# The host has mounted this folder at /cluster/node, and the keys at /cluster/pki.
if ! { [ $$ = 1 ] && mount -t proc proc /proc && grep -q 'User Mode Linux' /proc/cpuinfo; }; then
  echo 'This script runs only as the first process of a guest kernel.' >&2
  exit 1
fi
set -e
export PATH=/opt/kubernetes:/usr/sbin:/usr/bin HOME=/tmp
name=node$NUMBER address=192.0.2.1$NUMBER

mount -t sysfs sys /sys
mount -t cgroup2 cgroup /sys/fs/cgroup
mkdir -p /dev/pts /dev/shm
mount -t devpts devpts /dev/pts
for folder in /run /tmp /dev/shm; do mount -t tmpfs tmpfs $folder; done
mount -t ext4 /dev/ubda /var
mkdir -p /var/log /var/lib/kubelet /run/cni /run/hosts/_default
ln -sfn /run /var/run
printf '%032d\n' "$NUMBER" >/run/machine-id
mount --bind /run/machine-id /etc/machine-id
# cAdvisor needs a clock speed and a core, which this kernel does not report.
printf 'processor\t: 0\nphysical id\t: 0\ncore id\t\t: 0\ncpu MHz\t\t: 2000.000\n\n' >/run/cpuinfo
mount --bind /run/cpuinfo /proc/cpuinfo
mount --make-rshared /

# What Kubernetes needs. The modules of IPVS load when the director asks for them, as on any node.
modprobe -a ipv6 overlay br_netfilter veth nf_conntrack nf_tables

hostname "$name"
ip link set lo up
ip address add "$address/24" dev eth0
ip link set eth0 up
ip route add default via 192.0.2.1
echo 1 >/proc/sys/net/ipv4/ip_forward
# kube-proxy would set this later. What differs after an uninstall is then a director's doing.
echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet
busybox sysctl net.ipv4 net.ipv6 >/run/sysctls 2>/dev/null || true
if [ -e /cluster/bare ]; then
  # Pod networks install themselves into /opt/cni/bin and /etc/cni/net.d.
  if ! [ -d /var/cni ]; then
    cp -a /etc /var/etc
    mkdir -p /var/etc/cni/net.d /var/cni
    cp -a /opt/cni/. /var/cni
    ln -s . /var/cni/bin
  fi
  mount --bind /var/etc /etc
  mount --bind /var/cni /opt/cni
  mount --bind /etc/cni/net.d /run/cni
else
  other=$((3 - NUMBER))
  ip route add "10.244.$other.0/24" via "192.0.2.1$other"
  iptables -t nat -A POSTROUTING -s "10.244.$NUMBER.0/24" ! -d 10.244.0.0/16 -j MASQUERADE
  sed "s/NUMBER/$NUMBER/" /cluster/node/cni.json >/run/cni/10-pods.conflist
fi
# Every image, whatever its name, comes from the cluster's registry. containerd ignores this file without the table.
printf 'server = "http://192.0.2.1:5000"\n[host]\n' >/run/hosts/_default/hosts.toml

# In the root cgroup, each thread of the daemons would outweigh all pods together, and pods would miss their probes.
mkdir /sys/fs/cgroup/system /sys/fs/cgroup/kube-proxy
echo +cpu +memory +pids >/sys/fs/cgroup/cgroup.subtree_control
echo 10 >/sys/fs/cgroup/system/cpu.weight
# kube-proxy has one second for each health check of a Local Service, also while containers start.
echo 1000 >/sys/fs/cgroup/kube-proxy/cpu.weight
# As systemd sets them. The kernel's hard limit of 4096 is too low for HAProxy.
ulimit -n 524288
ulimit -S -n 1024
# Page faults and signals are expensive in this kernel.
export GOGC=400 GODEBUG=asyncpreemptoff=1,madvdontneed=0

# Restarts a daemon that ends, as systemd would. A scenario can add flags in /run/NAME.flags.
supervise() {
  while :; do
    "$@" $(! [ -e "/run/$1.flags" ] || cat "/run/$1.flags") >>"/var/log/$1.log" 2>&1 || echo "$1 ended with status $?"
    sleep 1
  done
}
echo $$ >/sys/fs/cgroup/kube-proxy/cgroup.procs
supervise kube-proxy --kubeconfig=/cluster/pki/kube-proxy.conf --proxy-mode=iptables --cluster-cidr=10.244.0.0/16 \
  --conntrack-max-per-core=0 &
echo $$ >/sys/fs/cgroup/system/cgroup.procs
supervise busybox nc -ll -p 2323 -e /bin/sh &
supervise containerd --config /cluster/node/containerd.toml &
until [ -S /run/containerd/containerd.sock ]; do sleep 0.5; done
supervise kubelet --config=/cluster/node/kubelet.yaml --kubeconfig="/cluster/pki/$name.conf" --node-ip="$address" \
  --tls-cert-file="/cluster/pki/$name.crt" --tls-private-key-file="/cluster/pki/$name.key"
