/** Commands and their answers as bytes. The index of a kind in its list is its number. */
import { malformed } from '../../../runtime/base/index.ts';
import {
  bytes,
  type Codec,
  fields,
  flag,
  kindsOf,
  listOf,
  orNull,
  varint,
} from '../../../runtime/codec/index.ts';
import type {
  CommandAnswer,
  CommandNumber,
  CommandSession,
  LeaderOutcome,
  ShardCommand,
} from '../../../store/contract/index.ts';
import { type CommandOutcome, type Step, stepRefusals } from '../../../store/writes/index.ts';
import { expiry, oneOf } from './codecs.ts';
import { transactionName } from './commit-codecs.ts';

/** A flag for the minus sign, and the absolute value. */
const integer: Codec<number> = {
  write: (body, value) => {
    flag.write(body, value < 0);
    body.varint(Math.abs(value));
  },
  read: (body) => (flag.read(body) ? 0 - body.varint() : body.varint()),
};

const unknownKind = (kind: number) => malformed(`No command or outcome has the kind ${kind}.`);

const stepTypes = ['put', 'del', 'add', 'check', 'assume', 'refuse'] as const;
/** The first byte of a step has its type in the low bits, and then these flags. */
const [typeMask, hasValue, hasMin, hasMax, addsExpiry] = [0x07, 0x08, 0x10, 0x20, 0x40];

function flagsOf(step: Step): number {
  if (step.type === 'assume') return step.value === undefined ? 0 : hasValue;
  if (step.type !== 'add') return 0;
  const bounds = (step.min > -Infinity ? hasMin : 0) | (step.max < Infinity ? hasMax : 0);
  return bounds | (step.addsExpiry ? addsExpiry : 0);
}

/** Keys and values are views of the frame. */
const step: Codec<Step> = {
  write: (body, one) => {
    const flags = flagsOf(one);
    body.u8(stepTypes.indexOf(one.type) | flags);
    body.blob(one.key);
    if ((one.type === 'put' || one.type === 'assume') && one.value) body.blob(one.value);
    if (one.type === 'put' || one.type === 'add') expiry.write(body, one.expiresMs);
    if (one.type === 'check') body.varint(one.version);
    if (one.type !== 'add') return;
    integer.write(body, one.by);
    if (flags & hasMin) integer.write(body, one.min);
    if (flags & hasMax) integer.write(body, one.max);
  },
  read: (body) => {
    const flags = body.u8();
    const type = stepTypes[flags & typeMask];
    const key = body.blob();
    switch (type) {
      case undefined:
        throw malformed(`No step has the type ${flags & typeMask}.`);
      case 'put':
        return { type, key, value: body.blob(), expiresMs: expiry.read(body) };
      case 'check':
        return { type, key, version: body.varint() };
      case 'assume':
        return { type, key, value: flags & hasValue ? body.blob() : undefined };
      case 'add':
        return {
          type,
          key,
          expiresMs: expiry.read(body),
          addsExpiry: (flags & addsExpiry) !== 0,
          by: integer.read(body),
          min: flags & hasMin ? integer.read(body) : -Infinity,
          max: flags & hasMax ? integer.read(body) : Infinity,
        };
      default:
        return { type, key };
    }
  },
};

const reason = oneOf(stepRefusals, 'A command was refused for an unknown reason.');

const sums: Codec<readonly number[]> = listOf(integer);
const outcomeKinds = {
  written: { sums, version: varint },
  refused: { at: varint, reason, sums, version: varint },
  stale: { found: listOf(fields({ at: varint, value: orNull(bytes) })) },
};

export const commandNumber = fields<CommandNumber>({
  session: varint,
  sequence: varint,
  name: transactionName,
});
export const commandSession = fields<CommandSession>({ session: varint, committed: varint });
export const command = fields<ShardCommand>({ wantsVersion: flag, steps: listOf(step) });
export const commandOutcome = kindsOf<CommandOutcome>(outcomeKinds, 0, unknownKind);
export const commandAnswer = fields<CommandAnswer>({
  committed: varint,
  outcome: kindsOf<LeaderOutcome>({ ...outcomeKinds, declined: {}, closed: {} }, 0, unknownKind),
});
