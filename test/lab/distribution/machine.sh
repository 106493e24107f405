#!/bin/sh
# machine.sh LAB_DIR KERNEL COMMAND_LINE MEMORY PROCESSOR_FLAGS: a virtual machine that sees the host's files and can
# write LAB_DIR. The kernel's log goes to standard output; file descriptors 3 and 4 are its terminals hvc0 and hvc1.
lab=$1 kernel=$2 command_line=$3 memory=$4 processor=$5

# virtiofsd of Debian 12 wants to write its process id there.
[ -w /run ] || mount -t tmpfs run /run

# Each server ends with the machine, when the connection does.
serve() {
  /usr/lib/qemu/virtiofsd --socket-path="$lab/$1.socket" -o "source=$2,cache=always,sandbox=chroot" >"$lab/$1.log" 2>&1 &
  until [ -S "$lab/$1.socket" ]; do
    if ! kill -0 $! 2>/dev/null; then
      echo "virtiofsd: $(tail -n 1 "$lab/$1.log")" >&2
      exit 1
    fi
    sleep 0.02
  done
}
serve root "$lab/root/"
serve host /
serve lab "$lab"

# The memory is shared, because the file servers read and write it.
exec qemu-system-x86_64 \
  $processor \
  -m "$memory" -object memory-backend-memfd,id=memory,size="$memory",share=on -machine memory-backend=memory \
  -nodefaults -no-user-config -no-reboot -display none -serial stdio \
  -kernel "$kernel" -initrd "$lab/initramfs" -append "$command_line" \
  -chardev socket,id=root,path="$lab/root.socket" -device vhost-user-fs-pci,chardev=root,tag=root \
  -chardev socket,id=host,path="$lab/host.socket" -device vhost-user-fs-pci,chardev=host,tag=host \
  -chardev socket,id=lab,path="$lab/lab.socket" -device vhost-user-fs-pci,chardev=lab,tag=lab \
  -device virtio-serial-pci \
  -chardev socket,id=stdout,fd=3 -device virtconsole,chardev=stdout \
  -chardev socket,id=stderr,fd=4 -device virtconsole,chardev=stderr
