import { cidr, fields, integer, set, text } from '../schema/fields.ts';
import type { Immutable } from '../schema/immutable.ts';
import type { ResourceRule } from '../schema/problem.ts';

const name = (what: string) => text(what, /^[A-Za-z0-9_-]+$/, 64);

/** What a switch makes of requests. Directors see none. */
export const requestsSchema = fields({
  persistence: fields({
    cookie: fields({
      name: name('a name of letters, digits, "_" and "-"')
        .default('lvs-session')
        .describe(
          'Beginning of its name. The rest stands for the backend, since a client may have one for each.',
        ),
      key: text('16 to 64 letters, digits, "_" and "-"', /^[A-Za-z0-9_-]{16,64}$/, 64)
        .optional()
        .describe(
          'Secret text that hides the address of the real server in the cookie. In files, write one: without it, clients ' +
            'can work out the address. In a cluster, the default is the UID of this object.',
        ),
    })
      .prefault({})
      .describe('A cookie that the switch puts into the first answer, until the browser is closed.'),
  })
    .optional()
    .describe('Keeps each client at its real server and at its backend. Default: off.'),
  hashOn: fields({
    pathSegment: integer(1, 16)
      .optional()
      .describe('Which part of the path, counted from 1: 2 is "anna" of /users/anna/photos.'),
    header: name('the name of a header').optional().describe('A header of the request.'),
    cookie: name('the name of a cookie').optional().describe('A cookie that your application has set.'),
  })
    .optional()
    .describe(
      'Sends all requests with the same value to the same real server, through whatever switch they come. Set one of the ' +
        'fields. Requests without the value go to the servers in turn. Replaces the scheduler.',
    ),
  maxConnections: integer(1, 1_000_000)
    .optional()
    .describe(
      'Connections that each port of the Gateway has at each switch. More are refused. Default: no limit.',
    ),
  trustedProxies: set(cidr(), 0, 64)
    .optional()
    .describe(
      'Networks of proxies in front of the Gateway, such as a CDN. Real servers get what these say about the client in ' +
        'X-Forwarded-For, X-Forwarded-Proto and X-Forwarded-Port. From all others, the switch removes it. Default: none.',
    ),
});

export type RequestsSpec = Immutable<ReturnType<typeof requestsSchema.parse>>;

const oneValue = 'needs exactly one of pathSegment, header and cookie';

export const requestsRule: ResourceRule<{ readonly requests?: RequestsSpec | undefined }> = {
  name: 'HashInvalid',
  promise: 'A hash is made of one value.',
  violations: ({ requests }) => {
    const hashOn = requests?.hashOn;
    if (hashOn === undefined) return [];
    const given = Object.values(hashOn).filter((value) => value !== undefined);
    return given.length === 1 ? [] : [{ path: ['spec', 'requests', 'hashOn'], message: oneValue }];
  },
  cel: [
    {
      at: ['spec', 'requests', 'hashOn'],
      rule: '[has(self.pathSegment), has(self.header), has(self.cookie)].filter(given, given).size() == 1',
      message: oneValue,
    },
  ],
};
