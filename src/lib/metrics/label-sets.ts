/** Labels of families with a series for each virtual service, or for each real server of each virtual service. */
export const perService = ['virtual_service', 'service'] as const;
export const perRealServer = [...perService, 'real_server'] as const;

export type ServiceLabel = (typeof perService)[number];
export type RealServerLabel = (typeof perRealServer)[number];
