import type { Socket } from 'node:net';

/**
 * The limit of connections a second that are closed with a FIN. A FIN leaves a socket in TIME_WAIT for 60 s and a
 * conntrack entry for 120 s, whereas a reset leaves only the entry, for 10 s. This rate allows at most 6,000 such
 * sockets and 12,000 entries. With 10,000 targets, a FIN for each probe would need 600,000 entries.
 */
const finsPerSecond = 100;

/** Closes the connections of probes with a FIN, because servers such as PostgreSQL log each reset. */
export class GracefulCloser {
  #closing = 0;

  /**
   * Sends a FIN, and resets the connection if the server has not closed its side a second later. Above `finsPerSecond`,
   * connections are reset at once.
   */
  close(socket: Socket): void {
    if (this.#closing >= finsPerSecond) return void socket.resetAndDestroy();
    this.#closing++;
    socket.end().unref();
    setTimeout(() => {
      this.#closing--;
      // A reset fails while the FIN waits behind unsent data.
      if (socket.destroyed || !socket.writableFinished) socket.destroy();
      else socket.resetAndDestroy();
    }, 1000).unref();
  }
}
