/**
 * How a listener serves its clients: by the requests of HTTP or HTTPS, by connections without their TLS, which ends here, or by
 * connections with it.
 */
export type Way = 'HTTP' | 'HTTPS' | 'Terminate' | 'Passthrough';
