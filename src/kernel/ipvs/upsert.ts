import type { LvsError } from '#base';
import { errno } from '#netlink/pure';
import type { IpvsOperation } from './types.ts';

/** What to do about an operation that the kernel rejected. */
export type UpsertStep =
  /** The table is already as requested. */
  | { readonly type: 'done' }
  /**
   * The entry is not in the state that the operation assumed. `operation` reaches the same result from its actual
   * state.
   */
  | { readonly type: 'instead'; readonly operation: IpvsOperation }
  /** The kernel's error stands, and no other operation would help. */
  | { readonly type: 'refused' };

/**
 * Gives operations upsert semantics: adding an existing entry edits it (the kernel would keep the old weight), editing
 * a missing one adds it, and deleting a missing one succeeds.
 *
 * The kernel returns EEXIST for both kinds of entry, ESRCH for a missing service, also in operations on its real
 * servers, and ENOENT for a missing real server (ip_vs_ctl.c, ip_vs_genl_set_cmd and below).
 */
export function classifyRejection(operation: IpvsOperation, error: LvsError): UpsertStep {
  switch (operation.type) {
    case 'addVirtualService':
      if (error.errno === errno.EEXIST) return instead({ ...operation, type: 'editVirtualService' });
      break;
    case 'editVirtualService':
      if (error.errno === errno.ESRCH) return instead({ ...operation, type: 'addVirtualService' });
      break;
    case 'addRealServer':
      if (error.errno === errno.EEXIST) return instead({ ...operation, type: 'editRealServer' });
      break;
    case 'editRealServer':
      if (error.errno === errno.ENOENT) return instead({ ...operation, type: 'addRealServer' });
      break;
    case 'deleteVirtualService':
      if (error.errno === errno.ESRCH) return { type: 'done' };
      break;
    case 'deleteRealServer':
      if (error.errno === errno.ENOENT || error.errno === errno.ESRCH) return { type: 'done' };
      break;
  }
  return { type: 'refused' };
}

function instead(operation: IpvsOperation): UpsertStep {
  return { type: 'instead', operation };
}
