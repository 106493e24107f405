/** Finds the problems of Ingresses that depend on other objects. */
import { objectKey } from '#base';
import {
  attachRoutes,
  describeMissingPasswords,
  findBackends,
  listPasswordSecrets,
  reportIngresses,
  validateListeners,
} from '#gateway';
import type { Rejection } from '#plan';
import { describeRejectedCertificate } from '../desired/open-ports.ts';
import type { RuntimeFacts } from '../desired/translate.ts';
import { ingressProblem } from './folder-ingresses.ts';
import type { FolderWorld } from './folder-world.ts';
import { checkBackend } from './route-problems.ts';

export function findIngressProblems(
  world: FolderWorld,
  { rejectedCertificates }: Pick<RuntimeFacts, 'rejectedCertificates'>,
): readonly Rejection[] {
  const { ingresses, gateways } = world.records;
  if (ingresses.length === 0) return [];
  const reports = new Map(
    [...gateways].flatMap(([key, gateway]) => {
      const routes = world.routesOf(key);
      const listeners = validateListeners(gateway, { hasSwitches: true });
      const labelsOf = (namespace: string) => world.labelsOf(namespace);
      return [...reportIngresses(routes, attachRoutes(gateway, routes, { listeners, labelsOf }))];
    }),
  );
  return ingresses.flatMap(({ resource, routes, problems }) => {
    const {
      problems: ofGateway = [],
      secrets = [],
      canaries,
    } = reports.get(objectKey(resource.metadata)) ?? {};
    const ofBackends = (canaries ?? routes)
      .flatMap((route) => findBackends(route, world))
      .flatMap((backend) =>
        checkBackend(backend, world).map((problem) => ({
          ...problem,
          isOfLogin: backend.ref.isShared === false,
        })),
      );
    const ofSecrets = secrets.flatMap((secret) => {
      const rejected = rejectedCertificates.get(secret);
      if (rejected === undefined && world.certificate(secret) !== undefined) return [];
      const message = rejected
        ? describeRejectedCertificate(secret, rejected)
        : `There is no Secret ${secret} with a valid certificate.`;
      return [{ reason: 'InvalidCertificateRef' as const, message }];
    });
    const ofPasswords = listPasswordSecrets(routes)
      .map((secret) => world.passwords?.(secret))
      .filter((users) => typeof users === 'string')
      .map(describeMissingPasswords);
    return [
      ...problems,
      ...[...ofGateway, ...ofBackends, ...ofSecrets, ...ofPasswords].map((one) =>
        ingressProblem(resource, one, 'isOfLogin' in one && one.isOfLogin === true),
      ),
    ];
  });
}
