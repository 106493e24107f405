#!/bin/sh
# First process of a lab kernel: User-Mode Linux, or Debian's own in a virtual machine. The kernel's command line hands over
# LAB_KERNEL (uml or machine) and LAB_DIR, a folder on the host that both sides can write:
#   $LAB_DIR/command   what to run (a shell script written by lab-folder.ts)
#   $LAB_DIR/modules   a link to the kernel's modules
#   $LAB_DIR/visible   paths of the host that are the same in here, one on each line
#   $LAB_DIR/begun     made before the command starts. Missing afterwards means the kernel never ran it.
#   $LAB_DIR/rc        written last: exit status of the command. Missing afterwards means the kernel crashed.
# The root (root.ts) and the host's files in /host are read-only: nothing in here can touch the host's disk except
# $LAB_DIR/scratch. Programs are slow to start in this kernel (10 to 70 ms each), hence few of them here.
PATH=/usr/sbin:/usr/bin:/sbin:/bin
export PATH

mount -t proc proc /proc
mount -t sysfs sys /sys
mountpoint -q /dev || mount -t devtmpfs dev /dev
mkdir -p /dev/pts /dev/shm /dev/net
mount -t devpts devpts /dev/pts
mount -t tmpfs shm /dev/shm
[ -e /dev/net/tun ] || mknod /dev/net/tun c 10 200
mount -t tmpfs run /run
mkdir -p /run/netns /run/home /run/lock /run/bin /run/lab /run/modules/lib
mount -t cgroup2 cgroup /sys/fs/cgroup

# mount_host OPTION HOST_FOLDER VIRTIOFS_TAG TARGET
mount_host() {
  case $LAB_KERNEL in
    uml) mount -t hostfs -o "$1,$2" none "$4" ;;
    machine) mount -t virtiofs -o "$1" "$3" "$4" ;;
  esac || exit
}
mount_host ro / host /host
mount -t tmpfs -o mode=1777 tmp /tmp
case $LAB_DIR in
  /tmp/* | /run/* | /dev/*) ;;
  *) mount -t tmpfs tmp "${LAB_DIR%/*}" ;;
esac
while IFS= read -r path; do
  # A tmpfs may hide the mount point.
  [ -e "$path" ] || if [ -d "/host$path" ]; then mkdir -p "$path"; else install -D /dev/null "$path"; fi
  mount --bind "/host$path" "$path" || exit
done <"/host$LAB_DIR/visible"
mkdir -p "$LAB_DIR"
mount_host rw "$LAB_DIR" lab "$LAB_DIR"
command=$(cat "$LAB_DIR/command")

# Modules load themselves when the kernel asks for them. People and tests call the same wrapper as `modprobe`.
ln -s "$LAB_DIR/modules" /run/modules/lib/modules
printf '#!/bin/sh\nexec /sbin/modprobe -d /run/modules "$@"\n' >/run/bin/modprobe
chmod +x /run/bin/modprobe
echo /run/bin/modprobe >/proc/sys/kernel/modprobe

# A namespace made later starts with what is set here: no duplicate address detection, which would keep each new
# IPv6 address silent for two seconds.
echo 1 >/proc/sys/net/core/devconf_inherit_init_net
/run/bin/modprobe ipv6
for scope in all default; do
  echo 0 >/proc/sys/net/ipv6/conf/$scope/accept_dad
done
hostname lab
ip link set lo up

: >"$LAB_DIR/begun"
if [ -e "$LAB_DIR/interactive" ]; then
  # The keyboard is the kernel's console 0; job control needs a real terminal as controlling terminal.
  printf '%s' "$command" >/run/lab/command
  setsid -c sh /run/lab/command </dev/tty0 >/dev/tty0 2>&1
  rc=$?
else
  case $LAB_KERNEL in
    uml) stdout=/dev/tty1 stderr=/dev/tty2 ;;
    machine) stdout=/dev/hvc0 stderr=/dev/hvc1 ;;
  esac
  # Programs get pipes, not terminals, so that they print as they would in any script.
  stty -F $stdout raw -echo
  stty -F $stderr raw -echo
  mkfifo /run/lab/stdout /run/lab/stderr
  cat </run/lab/stdout >$stdout & out=$!
  cat </run/lab/stderr >$stderr & err=$!
  (eval "$command") </dev/null >/run/lab/stdout 2>/run/lab/stderr
  rc=$?
  # Whatever the program left behind holds the pipes open: end it, then let the last output drain.
  for process in /proc/[0-9]*; do
    case ${process#/proc/} in
      1 | "$out" | "$err") ;;
      *) kill -9 "${process#/proc/}" 2>/dev/null ;;
    esac
  done
  wait "$out" "$err"
  stty -F $stdout raw
  stty -F $stderr raw
fi

echo "$rc" >"$LAB_DIR/rc"
sync
echo o >/proc/sysrq-trigger
sleep 60
