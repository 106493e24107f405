import type { IpFamily } from '#base';
import type { MessageWriter } from '#netlink/pure';
import { familyNumber } from './policy-codec.ts';
import type { RouteRequest } from './rtnetlink-codec.ts';

/** A policy that blocks marked packets on their way to local sockets, as messages of linux/xfrm.h. */

export const NETLINK_XFRM = 6;
const XFRM_MSG_NEWPOLICY = 0x13;
const XFRM_MSG_DELPOLICY = 0x14;
const XFRMA_MARK = 21;
const XFRM_POLICY_IN = 0;
const XFRM_POLICY_BLOCK = 1;

interface MaskedMark {
  readonly mark: number;
  readonly mask: number;
}

export function addXfrmBlockRequest(family: IpFamily, marks: MaskedMark): RouteRequest {
  return {
    operation: 'XFRM_MSG_NEWPOLICY',
    subject: `input policy of ${family}`,
    type: XFRM_MSG_NEWPOLICY,
    encode: (writer) => {
      // struct xfrm_userpolicy_info, without lifetimes, priority, index or flags.
      writeSelector(writer, family);
      writer.zeros(104);
      writer.u8(XFRM_POLICY_IN);
      writer.u8(XFRM_POLICY_BLOCK);
      writer.zeros(6);
      writeMarks(writer, marks);
    },
  };
}

export function deleteXfrmBlockRequest(family: IpFamily, marks: MaskedMark): RouteRequest {
  return {
    operation: 'XFRM_MSG_DELPOLICY',
    subject: `input policy of ${family}`,
    type: XFRM_MSG_DELPOLICY,
    encode: (writer) => {
      // struct xfrm_userpolicy_id, without an index.
      writeSelector(writer, family);
      writer.zeros(4);
      writer.u8(XFRM_POLICY_IN);
      writer.zeros(3);
      writeMarks(writer, marks);
    },
  };
}

/** struct xfrm_selector for all packets of a family. */
function writeSelector(writer: MessageWriter, family: IpFamily): void {
  writer.zeros(40);
  writer.u16(familyNumber(family));
  writer.zeros(14);
}

function writeMarks(writer: MessageWriter, { mark, mask }: MaskedMark): void {
  const start = writer.beginAttribute(XFRMA_MARK);
  writer.u32(mark);
  writer.u32(mask);
  writer.endAttribute(start);
}
