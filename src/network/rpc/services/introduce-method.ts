/**
 * The method `Introduce`, with the bytes that metadata.proto defines. Most of an introduction is
 * the directory, which grows with the cluster and seldom changes. So a directory is encoded once,
 * and decoded once, whichever nodes send it; their introductions share it.
 */
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import type { Introduction, NodeMembership, Topology } from '../../../protocols/metadata/index.ts';
import { bufferOf } from '../../../runtime/base/index.ts';
import {
  Introduction as IntroductionMessage,
  Membership,
  MetadataServiceDefinition,
} from '../generated/themis/v1/metadata.ts';
import {
  introductionMessage,
  introductionOf,
  membershipMessage,
  membershipOf,
  topologyOf,
} from './membership-messages.ts';

interface EncodedTopology extends Pick<Topology, 'shards' | 'slots'> {
  readonly bytes: Uint8Array;
}

/** Numbers of fields: in the request and the response, in `Introduction`, and in `Membership`. */
const introductionField = 1;
const membershipField = 3;
const topologyFields = [7, 8, 9];
const startsFields = [10];

const encoded = new WeakMap<NodeMembership, readonly Uint8Array[]>();
const encodedTopologies = new WeakMap<Topology['nodes'], EncodedTopology>();
/** A reusable writer, because a new writer reallocates many times. Dropped after an error. */
let idleWriter: BinaryWriter | null = null;
const topologyIn = withLastResult((bytes) => topologyOf(Membership.decode(bytes)));
const startsIn = withLastResult((bytes) => Membership.decode(bytes).starts);

const codec = { encode, decode };
export const introduceMethod = {
  name: MetadataServiceDefinition.methods.introduce.name,
  requestType: codec,
  responseType: codec,
};

function encode(introduction: Introduction): { finish(): Uint8Array } {
  const { membership } = introduction;
  const own = bytesOf((out) => IntroductionMessage.encode(introductionMessage(introduction), out));
  const known = membership === null ? [] : fieldOf(membershipField, partsOf(membership));
  return { finish: () => Buffer.concat(fieldOf(introductionField, [own, ...known])) };
}

/** Encodes a membership in two cached parts. Protobuf reads concatenated messages as one. */
function partsOf(membership: NodeMembership): readonly Uint8Array[] {
  return encoded.getOrInsertComputed(membership, () => {
    const own = membershipMessage({ ...membership, nodes: [], shards: [], slots: null });
    return [bytesOf((out) => Membership.encode(own, out)), topologyBytesOf(membership)];
  });
}

/** Cached separately: each node restart creates a new membership with the same directory. */
function topologyBytesOf(membership: NodeMembership): Uint8Array {
  const { nodes, shards, slots } = membership;
  const known = encodedTopologies.get(nodes);
  if (known?.shards === shards && known.slots === slots) return known.bytes;
  const whole = bytesOf((out) => Membership.encode(membershipMessage(membership), out));
  const [bytes] = split(whole, topologyFields);
  encodedTopologies.set(nodes, { shards, slots, bytes });
  return bytes;
}

function bytesOf(write: (out: BinaryWriter) => BinaryWriter): Uint8Array {
  const writer = idleWriter ?? new BinaryWriter();
  idleWriter = null;
  const bytes = write(writer).finish();
  idleWriter = writer;
  return bytes;
}

/** The parts of a length-delimited field with this content. */
function fieldOf(number: number, content: readonly Uint8Array[]): Uint8Array[] {
  const length = content.reduce((sum, part) => sum + part.length, 0);
  return [bytesOf((out) => out.tag(number, WireType.LengthDelimited).uint32(length)), ...content];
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

/** Divides a message into two, which may be views: the fields with these numbers, and the others. */
function split(bytes: Uint8Array, numbers: readonly number[]): [Buffer, Buffer] {
  const reader = new BinaryReader(bytes);
  const [chosen, others]: [Uint8Array[], Uint8Array[]] = [[], []];
  let [runs, from] = [others, 0];
  while (reader.pos < reader.len) {
    const at = reader.pos;
    const [number, type] = reader.tag();
    const hasLength = type === WireType.LengthDelimited;
    // Avoid `skip`, which allocates a view. Decoding later detects a length beyond the message.
    if (hasLength) reader.pos = reader.uint32() + reader.pos;
    else reader.skip(type, number);
    const next = hasLength && numbers.includes(number) ? chosen : others;
    if (next === runs) continue;
    if (at > from) runs.push(bytes.subarray(from, at));
    [runs, from] = [next, at];
  }
  runs.push(bytes.subarray(from));
  return [joined(chosen), joined(others)];
}

function joined(runs: readonly Uint8Array[]): Buffer {
  const [first] = runs;
  return first !== undefined && runs.length === 1 ? bufferOf(first) : Buffer.concat(runs);
}

/** The content of the last of these length-delimited fields; null if there is none. */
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
    if (last === null || !last.bytes.equals(bytes)) {
      const copy = Buffer.from(bytes);
      last = { bytes: copy, result: read(copy) };
    }
    return last.result;
  };
}
