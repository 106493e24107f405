import type { Logger } from '#base';
import {
  certificateReportName,
  configMapType,
  formatCertificateReport,
  type CertificateReport,
  type ClusterConnection,
} from '#cluster';
import { isKubeError } from '#kube';

export interface CertificateReporterOptions {
  readonly connection: Pick<ClusterConnection, 'client' | 'clock'>;
  readonly logger: Logger;
  /** The namespace of the L7 switches. */
  readonly namespace: string;
}

/** The report is rewritten at this interval, because a user or an L7 switch with stale data may have changed it. */
const repeatMs = 60_000;
const requestTimeoutMs = 5000;

/** Reports unusable certificates to the controller. All L7 switches see the same problems and write one ConfigMap. */
export class CertificateReporter {
  readonly #options: CertificateReporterOptions;
  #desiredPatch = '';
  #writtenPatch = '';
  #writtenMs = Number.NEGATIVE_INFINITY;
  #isFailing = false;
  #writing: Promise<void> | undefined;

  constructor(options: CertificateReporterOptions) {
    this.#options = options;
  }

  /** Called after each reconcile. Does not wait for the API server. */
  publish(report: CertificateReport): void {
    this.#desiredPatch = JSON.stringify({ data: formatCertificateReport(report) });
    this.#writing ??= this.#write().finally(() => (this.#writing = undefined));
  }

  async close(): Promise<void> {
    await this.#writing;
  }

  async #write(): Promise<void> {
    const { connection, namespace, logger } = this.#options;
    const { client, clock } = connection;
    while (this.#desiredPatch !== this.#writtenPatch || clock.monotonicMs() - this.#writtenMs >= repeatMs) {
      const text = this.#desiredPatch;
      const name = { namespace, name: certificateReportName };
      try {
        await client.mergePatch(configMapType, name, JSON.parse(text), { timeoutMs: requestTimeoutMs });
      } catch (error) {
        if (!isKubeError(error)) throw error;
        if (!this.#isFailing)
          logger.warn('certificate results were not reported to the controller', { error });
        this.#isFailing = true;
        return;
      }
      this.#isFailing = false;
      this.#writtenPatch = text;
      this.#writtenMs = clock.monotonicMs();
    }
  }
}
