/** Opens IPVS and prints what a person would read if that fails; a process of its own, to be run with fewer rights. */
import { formatErrorForUser, isLvsError } from '#base';
import { IpvsClient } from '#ipvs';
import { loadLibc } from '#netlink';

try {
  IpvsClient.open({ libc: loadLibc() }).close();
  console.log('opened');
} catch (error) {
  if (!isLvsError(error)) throw error;
  console.log(`${error.code} ${formatErrorForUser(error)}`);
}
