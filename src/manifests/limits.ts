/** The limits on input, as in docs/reference/limits.md. */

/** 10,000 services fit, even as `kubectl get -o yaml` prints them. */
export const maxFileBytes = 64 * 1024 * 1024;
