/** The annotation `auth-url`, as an ExternalAuth filter. */
import type { HttpRouteFilter } from '#api';
import type { BackendRef } from '#cluster';
import { isChangeableHeader } from './ingress-snippets.ts';

export interface IngressAuth {
  /** The server that authorizes requests. Without a namespace, it is in the namespace of the Ingress. */
  readonly server: Pick<BackendRef, 'name' | 'port' | 'isDnsName' | 'needsTls'> & {
    readonly namespace?: string;
  };
  readonly filter: HttpRouteFilter;
}

/** The values of `auth-signin`, `auth-signin-redirect-param` and `auth-response-headers`. */
interface RelatedAnnotations {
  readonly signIn: string | undefined;
  readonly returnParameter: string | undefined;
  readonly responseHeaders: readonly string[];
}

const supportedVariables =
  /\$(?:scheme|host|http_host|best_http_host|request_method|request_uri|escaped_request_uri)(?!\w)/g;

/** If the annotation cannot be honoured, returns the reason as text that continues "The annotation auth-url …". */
export function readAuthUrl(
  url: string,
  { signIn, returnParameter, responseHeaders }: RelatedAnnotations,
): IngressAuth | string {
  const [, scheme, name = '', port, rest = ''] =
    /^(https?):\/\/([a-z0-9][-a-z0-9.]{0,252}?)\.?(?::([1-9]\d{0,4}))?([/?].*)?$/i.exec(url) ?? [];
  // The host must be fixed. With a variable such as $host, the client would choose the server that authorizes it.
  if (scheme === undefined || Number(port) > 65_535)
    return 'must be an http or https URL with a fixed host, such as http://oauth2-proxy.auth.svc:4180/oauth2/auth';
  const unsupported = [rest, signIn ?? ''].find(
    (text) => !/^[!-#%-~]*$/.test(text.replaceAll(supportedVariables, '')) || text.length > 1024,
  );
  if (unsupported !== undefined)
    return `cannot be used, because ${unsupported.slice(0, 100)} is too long or has a space or an unknown variable`;
  if (!/^[-\w.]{1,64}$/.test(returnParameter ?? 'rd'))
    return 'cannot be used, because auth-signin-redirect-param is not the name of a parameter';
  if (responseHeaders.length > 64 || !responseHeaders.every(isChangeableHeader))
    return 'cannot be used, because auth-response-headers must list up to 64 headers, without Content-Length and Transfer-Encoding';
  const host = name.toLowerCase();
  const needsTls = scheme.toLowerCase() === 'https';
  const [, service, namespace] =
    /^([a-z][-a-z0-9]*)(?:\.([-a-z0-9]+)\.svc(?:\.cluster\.local)?)?$/.exec(host) ?? [];
  return {
    server: {
      // A name such as `a.b.svc` is resolved as a Service: requests go straight to its pods, and its namespace must
      // permit that. Any other name is resolved by DNS (`isDnsName`).
      ...(service === undefined
        ? { name: host, isDnsName: true }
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
