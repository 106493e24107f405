import { clusterMetrics, controllerMetrics, processMetrics, weightMetrics, type Metrics } from '#metrics';

/** The metrics of a controller process. */
export const allMetrics = { ...controllerMetrics, ...weightMetrics, ...clusterMetrics, ...processMetrics };

export type ControllerMetrics = Metrics<typeof allMetrics>;
