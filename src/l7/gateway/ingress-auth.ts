/** The annotation `auth-url`, as an ExternalAuth filter. */
import type { HttpRouteFilter } from '#api';
import type { BackendRef } from '#cluster';
import { isChangeable } from './ingress-snippets.ts';

export interface IngressAuth {
  /** Without a namespace, it is in that of the Ingress. */
  readonly server: Pick<BackendRef, 'name' | 'port' | 'isHost' | 'needsTls'> & {
    readonly namespace?: string;
  };
  readonly filter: HttpRouteFilter;
}

interface Companions {
  readonly signIn: string | undefined;
  readonly returnParameter: string | undefined;
  readonly responseHeaders: readonly string[];
}

const variables =
  /\$(?:scheme|host|http_host|best_http_host|request_method|request_uri|escaped_request_uri)(?!\w)/g;

/** Returns the rest of a sentence about the annotation if it cannot be honoured. */
export function readAuthUrl(
  url: string,
  { signIn, returnParameter, responseHeaders }: Companions,
): IngressAuth | string {
  const [, scheme, name = '', port, rest = ''] =
    /^(https?):\/\/([a-z0-9][-a-z0-9.]{0,252}?)\.?(?::([1-9]\d{0,4}))?([/?].*)?$/i.exec(url) ?? [];
  // With $host, the client would choose who authorizes it.
  if (scheme === undefined || Number(port) > 65_535)
    return 'must be an http or https URL with a fixed host, such as http://oauth2-proxy.auth.svc:4180/oauth2/auth';
  const unsupported = [rest, signIn ?? ''].find(
    (text) => !/^[!-#%-~]*$/.test(text.replaceAll(variables, '')) || text.length > 1024,
  );
  if (unsupported !== undefined)
    return `cannot be used, because ${unsupported.slice(0, 100)} is too long or has a space or an unknown variable`;
  if (!/^[-\w.]{1,64}$/.test(returnParameter ?? 'rd'))
    return 'cannot be used, because auth-signin-redirect-param is not the name of a parameter';
  if (responseHeaders.length > 64 || !responseHeaders.every(isChangeable))
    return 'cannot be used, because auth-response-headers must list up to 64 headers, without Content-Length and Transfer-Encoding';
  const host = name.toLowerCase();
  const needsTls = scheme.toLowerCase() === 'https';
  const [, service, namespace] =
    /^([a-z][-a-z0-9]*)(?:\.([-a-z0-9]+)\.svc(?:\.cluster\.local)?)?$/.exec(host) ?? [];
  return {
    server: {
      // A Service is reached by its pods, and only with the permission of its namespace.
      ...(service === undefined
        ? { name: host, isHost: true }
        : { name: service, ...(namespace && { namespace }) }),
      port: Number(port ?? (needsTls ? 443 : 80)),
      needsTls,
    },
    filter: {
      type: 'ExternalAuth',
      externalAuth: {
        protocol: 'HTTP',
        backendRef: { group: '', kind: 'Service', name: host },
        http: { path: '', allowedHeaders: [], allowedResponseHeaders: responseHeaders },
        subrequest: {
          host: port === undefined ? host : `${host}:${port}`,
          uri: rest.replace(/^(?!\/)/, '/'),
          signIn,
          returnParameter,
        },
      },
    },
  };
}
