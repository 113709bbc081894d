/** Calls to one shard, but those of transactions and reads: both ends. */
import { ThemisError } from '../../runtime/base/index.js';
import {
  allOf,
  bytes,
  type Codec,
  fields,
  json,
  listOf,
  orNull,
  varint,
  varintOrNull,
} from '../../runtime/codec/index.js';
import type { KeyRange } from '../../storage/state/index.js';
import {
  type RepairStep,
  repairSteps,
  type ShardService,
  type SlotMoves,
} from '../../store/contract/index.js';
import {
  type Answered,
  type CallTable,
  type Handlers,
  remoteCalls,
  servedCalls,
} from '../frames/index.js';
import { changePage, entries, methods, readRange, writeRange } from './calls.js';

export type ShardCalls = Pick<
  ShardService,
  | 'attachSession'
  | 'mark'
  | 'confirm'
  | 'clear'
  | 'unnamedValues'
  | 'repairValues'
  | 'history'
  | 'origin'
  | 'promised'
>;

const keys = listOf(bytes);

const cleared: Codec<KeyRange | readonly Uint8Array[]> = {
  write: (body, what) => {
    const isList = Array.isArray(what);
    body.u8(isList ? 1 : 0);
    if (isList) keys.write(body, what);
    else writeRange(body, what as KeyRange);
  },
  read: (body) => (body.u8() === 0 ? readRange(body) : keys.read(body)),
};

const repairStep: Codec<RepairStep> = {
  write: (body, step) => body.u8(repairSteps.indexOf(step)),
  read: (body) => {
    const step = repairSteps[body.u8()];
    if (step !== undefined) return step;
    throw new ThemisError('THEMIS_MESSAGE_INVALID', 'The step of the repair is unknown.');
  },
};

const keyRange: Codec<KeyRange> = { write: writeRange, read: readRange };
const sessionPlace = fields({ client: varint, newest: varint });
const repairPlace = fields({ after: varint, value: varint, stripes: varint });

const shardCalls: CallTable<ShardCalls> = {
  attachSession: { method: methods.attachSession, takes: [varintOrNull], gives: sessionPlace },
  mark: { method: methods.mark, takes: [], gives: varint },
  confirm: { method: methods.confirm, takes: [], gives: varint },
  clear: { method: methods.clearUpTo, takes: [varint, cleared], gives: varint, isWrite: true },
  unnamedValues: {
    method: methods.unnamedValues,
    takes: [allOf(varint)],
    gives: allOf(varint),
  },
  repairValues: { method: methods.repairValues, takes: [repairStep, repairPlace], gives: json() },
  history: { method: methods.history, takes: [varint, keyRange], gives: changePage },
  origin: { method: methods.origin, takes: [], gives: varintOrNull },
  promised: {
    method: methods.promised,
    takes: [],
    gives: fields({ incarnation: varint, ballot: varint }),
  },
};

const slotPage = fields({ upTo: orNull(bytes), entries });

const moveCalls: CallTable<SlotMoves> = {
  end: { method: methods.endGeneration, takes: [varint, allOf(varint)], gives: varint },
  entries: {
    method: methods.slotEntries,
    takes: [orNull(bytes), allOf(varint)],
    gives: slotPage,
  },
  changes: { method: methods.slotChanges, takes: [varintOrNull], gives: changePage },
  clear: { method: methods.clearSlots, takes: [orNull(bytes)], gives: orNull(bytes) },
};

export function remoteShardCalls(answered: Answered, group: number): ShardCalls {
  return remoteCalls(shardCalls, answered, (body) => body.varint(group));
}

export function remoteMoves(answered: Answered, group: number): SlotMoves {
  return remoteCalls(moveCalls, answered, (body) => body.varint(group));
}

export function shardHandlers(serviceAt: (group: number) => ShardService): Handlers {
  return {
    ...servedCalls(shardCalls, (body) => serviceAt(body.varint())),
    ...servedCalls(moveCalls, (body) => serviceAt(body.varint()).moves),
  };
}
