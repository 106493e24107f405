/** Debian 13 for arm64 in QEMU, with Debian's kernel and systemd. The machine has no network device. */
import { existsSync, readdirSync, renameSync } from 'node:fs';
import path from 'node:path';
import { unpackPackages } from '../../../tools/release/apt-packages.ts';
import { repository } from '../../../tools/release/project.ts';
import { run } from '../../../tools/run.ts';
import { ensureHostPackages } from '../../lab/host-packages.ts';
import { shell } from '../../release/inspect.ts';

const root = path.join(repository, 'build/arm64-root');

const packages = [
  // What every Debian has, as far as dpkg and the scripts of the package use it.
  'base-files base-passwd coreutils dash diffutils dpkg findutils grep sed',
  'init-system-helpers libc-bin mount perl-base systemd util-linux',
  // What the package depends on. apt would install these, and the machine has no mirror.
  'iproute2 iptables kmod libatomic1 libstdc++6',
  'busybox linux-image-cloud-arm64',
].flatMap((line) => line.split(' '));

/** Unpacks the system, which stays until `build` is removed. */
function provideRoot(): void {
  if (existsSync(root)) return;
  const system = { suite: 'trixie', architecture: 'arm64', packages, beside: root };
  unpackPackages(system, (unpacked) => {
    const [release = ''] = readdirSync(path.join(unpacked, 'usr/lib/modules'));
    run(['/usr/sbin/depmod', '--basedir', unpacked, release]);
    renameSync(unpacked, root);
  });
}

/** `$1` is the system. The scripts of its packages have not run, so this does the part of their work that a boot needs. */
const makeDisk = `
cp -a "$1" root
mv shared root/shared
cp root/usr/share/base-passwd/passwd.master root/etc/passwd
cp root/usr/share/base-passwd/group.master root/etc/group
for name in {iptables,ip6tables}{,-save,-restore}; do ln -s xtables-nft-multi "root/usr/sbin/$name"; done
# dpkg needs the records of these packages, but not their files.
truncate --size=0 root/var/lib/dpkg/info/*.list
# The director needs none of these, which take minutes in an emulator.
find root/usr/lib/systemd/system/{sysinit,sockets}.target.wants -type l ! -name 'systemd-journald*' -delete
rm -r root/usr/lib/systemd/system-generators
tr -d - </proc/sys/kernel/random/uuid >root/etc/machine-id
cat >root/etc/systemd/system/test.service <<END
[Unit]
SuccessAction=poweroff-immediate
FailureAction=poweroff-immediate
[Service]
Type=oneshot
ExecStart=/bin/sh /shared/run.sh
StandardOutput=tty
END
/usr/sbin/mke2fs -q -t ext4 -d root disk 1G
rm -r root`;

/**
 * The kernel has the drivers for NVMe and ext4 built in, so it needs no initramfs. With `-icount`, the machine's clock
 * counts its instructions, so no health check times out because the host is busy.
 */
const boot = `
exec qemu-system-aarch64 -machine virt -cpu cortex-a72 -accel tcg -icount shift=1 -m 1G \\
  -nodefaults -no-user-config -no-reboot -display none -chardev stdio,id=console,logfile=console.log -serial chardev:console \\
  -drive file=disk,format=raw,if=none,id=disk,cache=unsafe -device nvme,drive=disk,serial=disk \\
  -kernel "$1"/boot/vmlinuz-* -append "$2"`;

const kernelArguments = [
  'root=/dev/nvme0n1 rootwait rw console=ttyAMA0 quiet panic=-1 mitigations=off cryptomgr.notests',
  'init=/usr/lib/systemd/systemd systemd.unit=test.service systemd.firstboot=off systemd.show_status=error',
  'systemd.default_timeout_start_sec=1800 TERM=dumb',
].join(' ');

/**
 * Boots the machine, runs `shared/run.sh` of a folder as root, and powers off.
 * @param folder gets the disk; its folder `shared` becomes `/shared`
 * @returns what the console has shown
 */
export async function runOnArm64(folder: string): Promise<string> {
  ensureHostPackages(console.log, {
    'qemu-system-arm': 'emulates arm64',
    e2fsprogs: 'makes its disk',
    kmod: 'depmod',
  });
  provideRoot();
  await shell(makeDisk, folder, root);
  return (await shell(boot, folder, root, kernelArguments)).replaceAll('\r', '');
}
