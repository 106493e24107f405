import type { HttpRoute, Layer4Route, TlsRoute } from '../cluster/index.ts';

export type ServedRoute = Layer4Route | HttpRoute | TlsRoute;
