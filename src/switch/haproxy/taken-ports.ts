import { createServer } from 'node:net';

/**
 * Which of these addresses and ports HAProxy could not listen on. It would refuse its whole configuration for one of them: the
 * running process would go on without any later change, and the next start would serve no client.
 * @param binds `198.51.100.1:8080`, none of which HAProxy has already
 */
export async function findTakenPorts(binds: readonly string[]): Promise<ReadonlySet<string>> {
  const taken = await Promise.all(binds.map(async (bind) => ((await canListen(bind)) ? [] : [bind])));
  return new Set(taken.flat());
}

function canListen(bind: string): Promise<boolean> {
  const split = bind.lastIndexOf(':');
  const host = bind.slice(0, split).replace(/^\[|\]$/g, '');
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen({ host, port: Number(bind.slice(split + 1)), exclusive: true }, () =>
      server.close(() => resolve(true)),
    );
  });
}
