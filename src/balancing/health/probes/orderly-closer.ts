import type { Socket } from 'node:net';

/**
 * A FIN leaves TIME_WAIT for 60 s and a conntrack entry for 120 s, and a reset only the entry, for 10 s. This rate
 * bounds them at 6,000 and 12,000. With 10,000 targets, a FIN for each probe would need 600,000 entries.
 */
const finsPerSecond = 100;

/** Closes the connections of probes with a FIN, because servers such as PostgreSQL log each reset. */
export class OrderlyCloser {
  #closing = 0;

  /** A server that keeps its half open gets a reset after a second. Above the rate, all get it at once. */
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
