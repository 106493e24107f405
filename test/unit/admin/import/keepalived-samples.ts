/** The sample configurations of Debian's keepalived package, in the lab. */
export const keepalivedSamples = '/usr/share/doc/keepalived/samples';
