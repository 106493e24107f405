import { realServer, type RefusalRow } from './objects.ts';

/** Rows of `refusals` about RealServers. */
export const realServerRefusals: readonly RefusalRow[] = [
  [
    'no source',
    realServer({ addresses: undefined }),
    'OneSource: spec must say where the real servers are: set exactly one of addresses, podSelector, ' +
      'serviceRef, refuse',
  ],
  [
    'a threshold without a VirtualService',
    realServer({ virtualServiceRef: undefined, upperThreshold: 10 }),
    'NeedsVirtualService: spec.upperThreshold needs a virtualServiceRef: it is about connections that a director forwards',
  ],
  [
    'a name as a port',
    realServer({ ports: [{ port: 'http' }] }),
    'InvalidValue: spec.ports[0].port must be a whole number from 1 to 65535, not "http"; for a named port of pods, ' +
      'write containerPorts: [{ name: http }] instead of ports',
  ],
  [
    'container ports without pods',
    realServer({ containerPorts: [{ name: 'http' }] }),
    'ContainerPortsMisplaced: spec.containerPorts needs a podSelector; a Service names the port in its targetPort, ' +
      'and addresses need ports',
  ],
  [
    'container ports beside ports',
    realServer({
      addresses: undefined,
      podSelector: {},
      ports: [{ port: 80 }],
      containerPorts: [{ name: 'http' }],
    }),
    'ContainerPortsMisplaced: spec.containerPorts cannot be combined with ports; remove one of them',
  ],
  [
    'two container ports for one virtual port',
    realServer({
      addresses: undefined,
      podSelector: {},
      containerPorts: [{ name: 'http' }, { name: 'web', virtualPort: 'http' }],
    }),
    'DuplicateVirtualPort: spec.containerPorts[1] repeats http of entry 0; write it once',
  ],
  [
    'an address twice',
    realServer({ addresses: ['198.51.100.1', '198.51.100.1'] }),
    'DuplicateAddress: spec.addresses[1] repeats 198.51.100.1 of entry 0; write it once',
  ],
  [
    'two sources',
    realServer({ podSelector: {} }),
    'OneSource: spec.podSelector cannot be combined with addresses: set exactly one of addresses, ' +
      'podSelector, serviceRef, refuse',
  ],
  [
    'three sources',
    realServer({ podSelector: {}, serviceRef: { name: 'web' } }),
    'OneSource: spec.serviceRef cannot be combined with addresses and podSelector: set exactly one of ' +
      'addresses, podSelector, serviceRef, refuse',
  ],
  [
    'two sources of a cluster',
    realServer({ addresses: undefined, podSelector: {}, serviceRef: { name: 'web' } }),
    'OneSource: spec.serviceRef cannot be combined with podSelector: set exactly one of addresses, ' +
      'podSelector, serviceRef, refuse',
  ],
  [
    'a Service and addresses',
    realServer({ serviceRef: { name: 'web' } }),
    'OneSource: spec.serviceRef cannot be combined with addresses: set exactly one of addresses, podSelector, ' +
      'serviceRef, refuse',
  ],
  [
    'servers and none',
    realServer({ refuse: {} }),
    'OneSource: spec.refuse cannot be combined with addresses: set exactly one of addresses, podSelector, ' +
      'serviceRef, refuse',
  ],
  [
    'a port of nobody',
    realServer({ addresses: undefined, refuse: {}, ports: [{ port: 8080 }] }),
    'RefuseAlone: spec.ports cannot be combined with refuse: there is no server',
  ],
  [
    'a check of nobody',
    realServer({ addresses: undefined, refuse: {}, healthCheck: { tcp: {} } }),
    'RefuseAlone: spec.healthCheck cannot be combined with refuse: there is no server',
  ],
  [
    'a way to nobody',
    realServer({ addresses: undefined, refuse: {}, forwarding: { method: 'NAT' } }),
    'RefuseAlone: spec.forwarding cannot be combined with refuse: there is no server',
  ],
  [
    'a limit of nobody',
    realServer({ addresses: undefined, refuse: {}, upperThreshold: 5 }),
    'RefuseAlone: spec.upperThreshold cannot be combined with refuse: there is no server',
  ],
  [
    'two target ports',
    realServer({ addresses: undefined, serviceRef: { name: 'web', port: 80 }, ports: [{ port: 8080 }] }),
    'TargetPortTwice: spec.ports cannot be combined with serviceRef.port: the Service says where its pods ' +
      'listen; remove one of them',
  ],
  [
    'a Service without a name',
    realServer({ addresses: undefined, serviceRef: {} }),
    'MissingField: spec.serviceRef.name is required: the name of a Service: at most 63 lower-case ' +
      'letters, digits and "-", beginning and ending with a letter or digit',
  ],
  [
    'weight 1001',
    realServer({ weight: 1001 }),
    'InvalidValue: spec.weight must be a whole number from 0 to 1000, not 1001',
  ],
  [
    'weight -1',
    realServer({ weight: -1 }),
    'InvalidValue: spec.weight must be a whole number from 0 to 1000, not -1',
  ],
  [
    'a misspelt state',
    realServer({ state: 'Drain' }),
    'InvalidValue: spec.state must be one of Enabled, Drained, not "Drain"; did you mean "Drained"?',
  ],
  [
    'lower above upper',
    realServer({ upperThreshold: 5, lowerThreshold: 6 }),
    'ThresholdOrder: spec.lowerThreshold is 6, above upperThreshold 5; it must be lower or equal',
  ],
  [
    'lower without upper',
    realServer({ lowerThreshold: 6 }),
    'ThresholdOrder: spec.lowerThreshold is 6, but there is no upperThreshold; set both or neither',
  ],
  [
    'two unnamed ports',
    realServer({ ports: [{ port: 1 }, { port: 2 }] }),
    'PortNameMissing: spec.ports[0].name is required when there are several ports: it names the ' +
      'virtual port that this one serves',
    'PortNameMissing: spec.ports[1].name is required when there are several ports: it names the ' +
      'virtual port that this one serves',
  ],
  [
    'two ports of one name',
    realServer({
      ports: [
        { name: 'a', port: 1 },
        { name: 'a', port: 2 },
      ],
    }),
    'DuplicatePortName: spec.ports[1].name repeats a of entry 0; write it once',
  ],
  [
    'an override with a stray tunnel',
    realServer({ forwarding: { method: 'NAT', tunnel: {} } }),
    'TunnelMismatch: spec.forwarding.tunnel applies to method TUN only, and the method is NAT; remove one of them',
  ],
  [
    'an override without a method',
    realServer({ forwarding: {} }),
    'MissingField: spec.forwarding.method is required: one of NAT, DR, TUN',
  ],
];
