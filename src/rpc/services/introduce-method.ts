/**
 * The method `Introduce`, with the bytes that metadata.proto defines. Most of an introduction is
 * the directory, which grows with the cluster and seldom changes. So a membership is encoded once,
 * and a directory is decoded once, whichever nodes send it; their introductions share it.
 */
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import type { Introduction, NodeMembership } from '../../metadata/index.js';
import {
  Introduction as IntroductionMessage,
  Membership,
  MetadataServiceDefinition,
} from '../generated/themis/v1/metadata.js';
import {
  introductionMessage,
  introductionOf,
  membershipMessage,
  membershipOf,
  topologyOf,
} from './membership-messages.js';

/** Numbers of fields: in the request and the response, in `Introduction`, and in `Membership`. */
const introductionField = 1;
const membershipField = 3;
const topologyFields = [7, 8, 9];
const startsFields = [10];

const encoded = new WeakMap<NodeMembership, Uint8Array>();
const topologyIn = withLastResult((bytes) => topologyOf(Membership.decode(bytes)));
const startsIn = withLastResult((bytes) => Membership.decode(bytes).starts);

const codec = { encode, decode };
export const introduceMethod = {
  name: MetadataServiceDefinition.methods.introduce.name,
  requestType: codec,
  responseType: codec,
};

function encode(introduction: Introduction): BinaryWriter {
  const writer = new BinaryWriter().tag(introductionField, WireType.LengthDelimited).fork();
  IntroductionMessage.encode(introductionMessage(introduction), writer);
  const { membership } = introduction;
  if (membership === null) return writer.join();
  const bytes =
    encoded.get(membership) ?? Membership.encode(membershipMessage(membership)).finish();
  encoded.set(membership, bytes);
  return writer.tag(membershipField, WireType.LengthDelimited).bytes(bytes).join();
}

function decode(bytes: Uint8Array): Introduction {
  const whole = contentOf(split(bytes, [introductionField])[0]);
  if (whole === null) return introductionOf(undefined);
  const [field, others] = split(whole, [membershipField]);
  const membership = contentOf(field);
  const introduction = introductionOf(IntroductionMessage.decode(others));
  return membership === null ? introduction : { ...introduction, membership: shared(membership) };
}

function shared(bytes: Uint8Array): NodeMembership {
  const [topology, others] = split(bytes, topologyFields);
  const [starts, own] = split(others, startsFields);
  return {
    ...membershipOf(Membership.decode(own)),
    ...topologyIn(topology),
    starts: startsIn(starts),
  };
}

/** Divides a message into two, both copies: the fields with these numbers, and the others. */
function split(bytes: Uint8Array, numbers: readonly number[]): [Buffer, Buffer] {
  const reader = new BinaryReader(bytes);
  const [chosen, others]: [Uint8Array[], Uint8Array[]] = [[], []];
  let [runs, from] = [others, 0];
  while (reader.pos < reader.len) {
    const at = reader.pos;
    const [number, type] = reader.tag();
    const hasLength = type === WireType.LengthDelimited;
    // `skip` makes a view of each field. Decoding finds a length that exceeds the message.
    if (hasLength) reader.pos = reader.uint32() + reader.pos;
    else reader.skip(type, number);
    const next = hasLength && numbers.includes(number) ? chosen : others;
    if (next === runs) continue;
    runs.push(bytes.subarray(from, at));
    [runs, from] = [next, at];
  }
  runs.push(bytes.subarray(from));
  return [Buffer.concat(chosen), Buffer.concat(others)];
}

/** Of the last of some length-delimited fields; null without any. */
function contentOf(fields: Uint8Array): Uint8Array | null {
  const reader = new BinaryReader(fields);
  let content: Uint8Array | null = null;
  while (reader.pos < reader.len) {
    reader.tag();
    content = reader.bytes();
  }
  return content;
}

function withLastResult<T>(read: (bytes: Buffer) => T): (bytes: Buffer) => T {
  let last: { readonly bytes: Buffer; readonly result: T } | null = null;
  return (bytes) => {
    if (last === null || !last.bytes.equals(bytes)) last = { bytes, result: read(bytes) };
    return last.result;
  };
}
