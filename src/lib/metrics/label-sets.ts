/**
 * The label names of metrics with a series for each IPVS service, or for each real server of each IPVS service.
 * `virtual_service` is the VirtualService as `namespace/name`, and `service` is one of its IPVS services.
 */
export const serviceLabelNames = ['virtual_service', 'service'] as const;
export const realServerLabelNames = [...serviceLabelNames, 'real_server'] as const;

export type ServiceLabel = (typeof serviceLabelNames)[number];
export type RealServerLabel = (typeof realServerLabelNames)[number];
