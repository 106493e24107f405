import { choice, cidr, fields, integer, set, text } from '../schema/fields.ts';
import type { Immutable } from '../schema/immutable.ts';
import type { ResourceRule } from '../schema/problem.ts';

export const defaultCookieName = 'lvs-session';

const nameSchema = (description: string) => text(description, /^[A-Za-z0-9_-]+$/, 64);

/**
 * The field `requests` of a BalancingPolicy: how the L7 switch (HAProxy) handles HTTP requests. Directors balance only
 * connections, so it does not affect them.
 */
export const requestsSchema = fields({
  persistence: fields({
    cookie: fields({
      name: nameSchema('a name of letters, digits, "_" and "-"')
        .default(defaultCookieName)
        .describe(
          'Prefix of the cookie name. A suffix identifies the backend, because a client can have one cookie for ' +
            'each.',
        ),
      key: text('16 to 64 letters, digits, "_" and "-"', /^[A-Za-z0-9_-]{16,64}$/, 64)
        .optional()
        .describe(
          'Secret key that hides the address of the real server in the cookie. In a cluster, it defaults to the ' +
            'UID of this object. With manifest files, set it, or clients can derive the address.',
        ),
    })
      .prefault({})
      .describe(
        'A session cookie that the L7 switch sets in the first response. It lasts until the browser is closed.',
      ),
  })
    .optional()
    .describe('Sticky sessions: keeps each client on the same backend and real server. Default: off.'),
  hashOn: fields({
    pathSegment: integer(1, 16)
      .optional()
      .describe(
        'Position of the path segment to hash, starting at 1. Segment 2 of /users/anna/photos is "anna".',
      ),
    header: nameSchema('the name of a header').optional().describe('Name of the request header to hash.'),
    cookie: nameSchema('the name of a cookie').optional().describe('Name of the application cookie to hash.'),
  })
    .optional()
    .describe(
      'Sends all requests with the same value to the same real server, on every L7 switch. It replaces the ' +
        'scheduler. Requests without the value are balanced round robin. Set exactly one field.',
    ),
  maxConnections: integer(1, 1_000_000)
    .optional()
    .describe(
      'Maximum number of connections for each Gateway port on each L7 switch. Further connections are rejected. ' +
        'Default: no limit.',
    ),
  reuseConnections: choice(['Idempotent', 'Always'])
    .optional()
    .describe(
      'Which requests share connections to real servers. With Idempotent, each POST or PATCH opens its own. Always ' +
        'saves that cost, but if the server closes a shared connection without responding, the client gets no ' +
        'status and may repeat the request. Default: Idempotent.',
    ),
  trustedProxies: set(cidr(), 0, 64)
    .optional()
    .describe(
      'CIDRs of trusted proxies in front of the Gateway, such as a CDN. The L7 switch passes on their ' +
        'X-Forwarded-* and X-Real-IP headers, and discards those of all other clients. Redirects keep the scheme ' +
        'and port that they report. Default: none.',
    ),
  proxyProtocolFrom: set(cidr(), 0, 64)
    .optional()
    .describe(
      'CIDRs of TCP proxies in front of the Gateway that report their clients by the PROXY protocol, version 1 or ' +
        '2. They must send it, and nobody else may. It needs a Gateway without SNAT, and must not cover a director, ' +
        'a node or the pod network. Default: none.',
    ),
});

export type RequestsSpec = Immutable<ReturnType<typeof requestsSchema.parse>>;

const oneFieldMessage = 'needs exactly one of pathSegment, header and cookie';

/** The validation rule for `requests.hashOn`, in TypeScript and in CEL for the API server. */
export const requestsRule: ResourceRule<{ readonly requests?: RequestsSpec | undefined }> = {
  name: 'HashInvalid',
  guarantee: 'hashOn sets exactly one field.',
  violations: ({ requests }) => {
    const hashOn = requests?.hashOn;
    if (hashOn === undefined) return [];
    const setFields = Object.values(hashOn).filter((value) => value !== undefined);
    return setFields.length === 1 ? [] : [{ path: ['spec', 'requests', 'hashOn'], message: oneFieldMessage }];
  },
  cel: [
    {
      at: ['spec', 'requests', 'hashOn'],
      rule: '[has(self.pathSegment), has(self.header), has(self.cookie)].filter(given, given).size() == 1',
      message: oneFieldMessage,
    },
  ],
};
