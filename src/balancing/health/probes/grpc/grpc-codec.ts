import type { FailureReason } from '../../policy/outcome.ts';

/**
 * The messages of grpc.health.v1: `HealthCheckRequest { string service = 1 }` and `HealthCheckResponse { ServingStatus
 * status = 1 }`, each in one gRPC frame (a byte for compression, four for the length).
 */
export const grpcHealthPath = '/grpc.health.v1.Health/Check';
/** A response is a frame with one small number. */
export const maxGrpcResponseBytes = 1024;

const frameHeaderBytes = 5;
const statusServing = 1;
/** Tag of field 1 with wire type 2 (bytes). */
const serviceTag = 0x0a;

export function encodeGrpcHealthRequest(service: string): Uint8Array {
  const name = new TextEncoder().encode(service);
  const body = name.length === 0 ? [] : [serviceTag, ...varint(name.length), ...name];
  const frame = new Uint8Array(frameHeaderBytes + body.length);
  new DataView(frame.buffer).setUint32(1, body.length);
  frame.set(body, frameHeaderBytes);
  return frame;
}

/** @returns the failure reason, or undefined if the status is SERVING */
export function checkGrpcHealthResponse(frame: Uint8Array): FailureReason | undefined {
  if (frame.length < frameHeaderBytes) return 'AnswerMalformed';
  const length = new DataView(frame.buffer, frame.byteOffset).getUint32(1);
  if (frame[0] !== 0 || length !== frame.length - frameHeaderBytes) return 'AnswerMalformed';
  const status = readStatus(frame.subarray(frameHeaderBytes));
  if (status === undefined) return 'AnswerMalformed';
  // SERVICE_UNKNOWN is meant for Watch, but some servers may send it here.
  return status === statusServing ? undefined : status === 3 ? 'ServiceUnknown' : 'NotServing';
}

/** Returns the last field 1 of the message, 0 (UNKNOWN) if there is none, or undefined if the message is malformed. */
function readStatus(message: Uint8Array): number | undefined {
  let status = 0;
  let at = 0;
  const readVarint = (): number | undefined => {
    let value = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      const byte = message[at++];
      if (byte === undefined) return undefined;
      // Higher bits are ignored: none of the numbers that matter has them.
      if (shift < 28) value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    return undefined;
  };
  while (at < message.length) {
    const tag = readVarint();
    if (tag === undefined || tag >> 3 === 0) return undefined;
    // The low three bits of a tag are the protobuf wire type: varint (0), 64 bits (1), length-delimited (2) or 32 bits
    // (5).
    switch (tag & 7) {
      case 0: {
        const value = readVarint();
        if (value === undefined) return undefined;
        if (tag >> 3 === 1) status = value;
        break;
      }
      case 1:
        at += 8;
        break;
      case 2: {
        const length = readVarint();
        if (length === undefined) return undefined;
        at += length;
        break;
      }
      case 5:
        at += 4;
        break;
      default:
        return undefined;
    }
    if (at > message.length) return undefined;
  }
  return status;
}

function varint(value: number): number[] {
  const bytes: number[] = [];
  for (; value >= 0x80; value >>>= 7) bytes.push((value & 0x7f) | 0x80);
  return [...bytes, value];
}
