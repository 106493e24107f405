import type { Logger } from '#base';
import { AF_UNIX, SOCK_CLOEXEC, SOCK_DGRAM, formatErrno, loadLibc } from '#netlink';

/**
 * Prepares the message that ends `systemctl start` for a unit of Type=notify (sd_notify(3)). Call it before any daemon
 * is started, which would otherwise inherit NOTIFY_SOCKET and report to systemd as well.
 * @returns a function that reports that the process is ready; without systemd it does nothing
 */
export function prepareSystemdNotify(logger: Pick<Logger, 'warn'>): () => void {
  const path = process.env['NOTIFY_SOCKET'] ?? '';
  delete process.env['NOTIFY_SOCKET'];
  return () => {
    if (path === '') return;
    // Node.js has no Unix datagram sockets.
    const libc = loadLibc();
    const address = Buffer.from(`\0\0${path.replace(/^@/, '\0')}`);
    address.set(new Uint8Array(Uint16Array.of(AF_UNIX).buffer));
    const message = Buffer.from('READY=1');
    const fd = libc.socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || libc.sendto(fd, message, message.length, 0, address, address.length) < 0)
      logger.warn('systemd could not be told that this process is ready', {
        error: formatErrno(libc.errno()),
        path,
      });
    if (fd >= 0) libc.close(fd);
  };
}
