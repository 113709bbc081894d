/**
 * Both ends of a session over stubs with fixed answers, and a record of the messages between them
 * and of the calls that reach the stubs.
 */
import { headBytes, kinds } from '../../../src/network/frames/message.ts';
import { noGuard, ServedNode, serveStore } from '../../../src/network/session/index.ts';
import type { AttemptCommit, OnVersion } from '../../../src/protocols/transaction/index.ts';
import { bufferOf, ThemisError } from '../../../src/runtime/base/index.ts';
import {
  type FramePort,
  memoryFramePorts,
  nodeClock,
  nodeTimers,
} from '../../../src/runtime/io/index.ts';
import {
  BlobReference,
  type EntryVisitor,
  type JoinQuery,
  visitJoined,
} from '../../../src/storage/state/index.ts';
import type {
  CommandNumber,
  KeyRequest,
  LeaderOutcome,
} from '../../../src/store/contract/index.ts';
import { SnapshotPins } from '../../../src/store/scans/index.ts';
import { PageCommands } from '../../../src/store/watch/index.ts';
import { StreamSource } from '../../../src/store/writes/index.ts';

export const timers = nodeTimers();
/** By the sequence of the command, from 1. */
const commandOutcomes: readonly LeaderOutcome[] = [
  { kind: 'written', sums: [], version: 300 },
  { kind: 'refused', at: 0, reason: 'version', sums: [], version: 201 },
  { kind: 'declined' },
  { kind: 'closed' },
  { kind: 'written', sums: [-200], version: 0 },
  { kind: 'refused', at: 0, reason: 'not-integer', sums: [0], version: 0 },
  { kind: 'refused', at: 0, reason: 'overflow', sums: [200], version: 0 },
  {
    kind: 'stale',
    found: [
      { at: 4, value: null },
      { at: 5, value: Buffer.from('1') },
    ],
  },
];

export const b = (text: string): Buffer => Buffer.from(text);

/** JSON with sorted keys, and bytes as text in angle brackets. */
export function shown(value: unknown): string {
  if (value instanceof Uint8Array) return `<${JSON.stringify(`${bufferOf(value)}`).slice(1, -1)}>`;
  if (value instanceof ThemisError) return `${value.code}: ${value.message}`;
  if (value instanceof StreamSource) return `source(${value.restoreOwner})`;
  if (value instanceof PageCommands) return shown([...value]);
  if (Array.isArray(value)) return `[${value.map(shown).join(' ')}]`;
  if (typeof value === 'function') return 'function';
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value !== 'object' || value === null) return String(value);
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  const sorted = fields.map(([name, field]) => `${name}:${shown(field)}`).sort();
  return `{${sorted.join(' ')}}`;
}

export class Recorder {
  /** The methods of all calls so far. */
  readonly methods = new Set<number>();
  /** By the number of the call: its line, and that of its answer. */
  readonly #messages = new Map<number, string[]>();
  readonly #served: string[] = [];

  /** The lines since the last call. The order of answers is no part of the protocol. */
  take(): string[] {
    const messages = [...this.#messages].sort(([one], [other]) => one - other);
    this.#messages.clear();
    return [...messages.flatMap(([, lines]) => lines), ...this.#served.splice(0)];
  }

  /** An object whose functions record their arguments. */
  stub(name: string, members: object): never {
    const recorded = Object.entries(members).map(([key, member]) => {
      if (typeof member !== 'function') return [key, member];
      const call = (...taken: unknown[]): unknown => {
        this.#served.push(`  ${name}.${key}(${taken.map(shown).join(', ')})`);
        return member(...taken);
      };
      return [key, call];
    });
    return Object.fromEntries(recorded) as never;
  }

  /** The calling end of a connection whose other end goes to `serve`. */
  connect(serve: (port: FramePort) => void): FramePort {
    const [near, far] = memoryFramePorts({ defer: setImmediate });
    const call = near.send.bind(near);
    const answer = far.send.bind(far);
    near.send = (frame) => {
      this.#record(bufferOf(frame));
      return call(frame);
    };
    far.send = (frame) => {
      this.#record(bufferOf(frame));
      return answer(frame);
    };
    serve(far);
    return near;
  }

  #record(frame: Buffer): void {
    for (let at = 0, end = 0; at < frame.length; at = end) {
      end = at + headBytes + frame.readUInt32LE(at);
      const kind = frame[at + 4];
      const number = frame.readUInt32LE(at + 5);
      const body = frame.subarray(at + headBytes, end);
      if (kind === kinds.call) {
        this.methods.add(body.readUInt8(0));
        this.#add(number, `> ${body[0]} ${body.toString('hex', 1)}`);
      }
      if (kind === kinds.answer) this.#add(number, `< answer ${body.toString('hex')}`);
      if (kind === kinds.failure) this.#add(number, `< failure ${body.toString('hex')}`);
      if (kind !== kinds.done) continue;
      for (let i = 0; i < body.readUInt32LE(0); i++) this.#add(number + i, '< done');
    }
  }

  #add(number: number, line: string): void {
    this.#messages.set(number, [...(this.#messages.get(number) ?? []), line.trimEnd()]);
  }
}

const gives = (answer?: unknown) => async (): Promise<unknown> => answer;
const ignores = (): void => undefined;
const pins = () => new SnapshotPins({ clock: nodeClock(), timers, secondsMax: 0 });
const conflict = new ThemisError('THEMIS_TRANSACTION_CONFLICT', 'Changed.');
const commands = PageCommands.of([{ version: 300, end: 3 }]);
const page = { upTo: 301, position: 9, commands, memory: b('log') };
const entries = [
  [b('a'), b('1')],
  [b('b'), new BlobReference(b('manifest')), 5_000],
];
const valuesOf = async (keys: Buffer[]) => keys.map(valueAt);

function valueAt(key: Buffer): Buffer | undefined {
  if (`${key}` === 'none') return undefined;
  return `${key}` === 'empty' ? b('') : b('value');
}

async function* chunks(): AsyncGenerator<Buffer> {
  yield b('chunk');
}

function cursor(recorder: Recorder, left = [...entries]): never {
  const nextv = async (count: number) => left.splice(0, count);
  return recorder.stub('cursor', { nextv, seek: ignores, close: gives() });
}

/** Members that a shard and a whole store share. */
function reads(recorder: Recorder): object {
  const follower = { next: gives({ after: 299, page }), wake: ignores, close: ignores };
  const follow = () => recorder.stub('follower', follower);
  const feed = { version: 300, read: gives(page), areGone: gives([true, false]), follow };
  const space = { approximateSize: gives(4_096), compact: gives(), totals: gives({ keys: 2 }) };
  return {
    getMany: valuesOf,
    iterate: () => cursor(recorder),
    stat: async (key: Buffer) => valueAt(key) && { bytes: 5 },
    space: recorder.stub('space', space),
    changes: async () => recorder.stub('feed', feed),
  };
}

function arbiter(recorder: Recorder): never {
  return recorder.stub('arbiter', { ask: gives({ token: 4 }), statusOf: gives(null) });
}

function commits(recorder: Recorder): never {
  const read = async (keys: Buffer[]) => {
    return keys.map((key) => ({ value: valueAt(key), version: 200, expiresMs: 7 }));
  };
  const head = { point: { ballot: 3, version: 300 }, since: 1, wallMs: 2_000, lapsedMs: 4 };
  const flags = async (names: string[]) => names.map((name) => name === 'a');
  const silent = [
    'leaveTurn',
    'checkReads',
    'prepare',
    'outlast',
    'decide',
    'stage',
    'forget',
    'finishAll',
  ];
  return recorder.stub('commits', {
    ...Object.fromEntries(silent.map((name) => [name, gives()])),
    track: async ({ keys, scan }: { keys: Buffer[]; scan?: object }) => {
      return { ...head, values: await read(keys), ...(scan && { cursor: cursor(recorder) }) };
    },
    takeTurn: gives(6),
    areCommitted: flags,
    areStaged: flags,
    ask: gives({ kind: 'refused', elected: 2 }),
    parts: gives([{ id: 'a' }]),
    resolve: gives('aborted'),
  });
}

function shard(recorder: Recorder): never {
  const paused = { version: 301, hasTransactions: true, resume: gives(), close: ignores };
  const moves = {
    end: gives(300),
    entries: gives({ upTo: b('b'), entries }),
    changes: gives(page),
    clear: gives(null),
  };
  const voters = [{ node: 1, incarnation: 2, boot: 7 }];
  const claim = { isConfirmed: false, ballot: 3, voters };
  // A count of 0 is refused, 1 leaves the cursor open, and more reads all of it.
  const openRange = async ({ count }: { count: number }) => ({
    ...claim,
    version: 300,
    cursor: count === 0 ? null : cursor(recorder, entries.slice(0, count === 1 ? 2 : 1)),
  });
  return recorder.stub('shard', {
    ...reads(recorder),
    attachSession: gives({ client: 200, newest: 3 }),
    write: gives(),
    confirm: gives(300),
    openRange,
    getStale: () => b('..1 record'),
    promiseNow: () => ({ incarnation: 2, boot: 7, ballot: 3 }),
    readKeys: gives({ ...claim, values: [b('value'), undefined, b('')] }),
    readKey: async ({ isEntry, confirms }: KeyRequest) => ({
      ...claim,
      isConfirmed: confirms,
      version: isEntry ? 300 : 0,
      expiresMs: isEntry ? 5_000 : 0,
      value: isEntry ? b('value') : undefined,
    }),
    openCommands: gives({ session: 200, committed: 300 }),
    command: async ({ sequence }: CommandNumber) => ({
      committed: 301,
      outcome: commandOutcomes[sequence - 1],
    }),
    hold: gives(300),
    release: ignores,
    pause: async () => recorder.stub('paused', paused),
    mark: gives(302),
    clear: gives(2),
    namedValues: async (values: number[]) => values.slice(0, 1),
    unnamedValues: async (values: number[]) => values.slice(1),
    repairValues: gives({ next: null }),
    history: gives(page),
    origin: gives(0),
    commits: commits(recorder),
    moves: recorder.stub('moves', moves),
  });
}

function coordinator(recorder: Recorder): never {
  const cut = {
    taken: Promise.resolve(),
    getMany: valuesOf,
    iterate: () => cursor(recorder),
    shardCuts: () => [{ shard: 1, version: 300, laterKeys: [b('a')] }],
    release: ignores,
  };
  return recorder.stub('coordinator', {
    cut: () => recorder.stub('cut', cut),
    shardOf: () => 130,
    commit: async ({ name, onVersion }: { name: string; onVersion?: OnVersion }) => {
      onVersion?.(300);
      return name === 'a' ? null : conflict;
    },
    recordClear: async () => undefined,
    outcomeOf: async (name: string) => ({ failure: name === 'a' ? null : conflict, knownMs: 8 }),
    arbiterOf: () => arbiter(recorder),
  });
}

function engine(recorder: Recorder): never {
  const stage = async (source: AsyncIterable<Buffer> & { isCut: boolean }) => {
    const parts: Buffer[] = [];
    for await (const part of source) parts.push(part);
    return b(`${parts} ${source.isCut}`);
  };
  const open = () => ({
    parts: [{ stripe: 0, from: 2, to: 7 }],
    read: gives(b('chunk')),
    close: ignores,
  });
  const values = { stage, keep: gives([true, false]), abandon: ignores, open };
  const fragments = {
    arrived: gives(),
    copied: async (_: unknown, bytes: number) => (bytes === 4 ? b('frag') : undefined),
    find: gives([Uint8Array.of(1, 0)]),
    verify: gives(4_096),
    hasSnapshot: gives(true),
    space: gives({ usedBytes: 1, capacityBytes: 200 }),
    drop: gives(),
    remove: gives(),
  };
  const calls = recorder.stub('calls', { gaveUp: ignores });
  const observe = gives({ answers: [{ node: 1 }], silent: [] });
  return recorder.stub('engine', {
    largeValues: {
      values: recorder.stub('values', values),
      fragments: recorder.stub('fragments', fragments),
    },
    pins: pins(),
    takeSnapshot: gives(),
    monitor: recorder.stub('monitor', { observe, calls }),
    sagaMeter: recorder.stub('sagas', { called: ignores, stopped: ignores }),
  });
}

/** Node 1, whose peers send every frame back. */
export function stubbedNode(recorder: Recorder): (port: FramePort) => void {
  const [service, served, coordinating] = [shard, engine, coordinator].map((of) => of(recorder));
  const openPeer = (): FramePort => {
    const [near, far] = memoryFramePorts({ defer: setImmediate });
    far.listener = { received: (frame) => far.send(frame), drained: ignores, ended: ignores };
    return near;
  };
  const node = new ServedNode({
    timers,
    clock: { ...nodeClock(), wallMs: () => 1_700_000_000_000 },
    identity: () => ({ clusterId: 'c0ffee', node: 1 }),
    serviceOf: (group) => (group === 9 ? undefined : service),
    engine: () => served as never,
    coordinator: () => coordinating as never,
    archiveProgress: () => ({ lagMs: 1_500, targetMs: 4_000, cutMs: 20 }),
    erase: async () => ({
      start: { stamp: '1,2', beganMs: 7 },
      obstacles: [],
      busy: { written: [], used: [200] },
      members: [1],
    }),
    comparisons: () => ({ compare: async () => [], answer: async () => null }),
    report: () => ({ kernel: 'portable', findings: [], groups: [] }),
    openPeer,
  });
  return (port) => node.serve(port, noGuard);
}

/** A whole store. */
export function stubbedStore(recorder: Recorder): (port: FramePort) => void {
  const turn = recorder.stub('turn', { ticket: 6, leave: ignores });
  const servedLeaders = recorder.stub('leaders', {
    queues: recorder.stub('queues', {
      isEmpty: true,
      take: async () => ignores,
      hasWaiterOn: () => true,
    }),
    confirmReads: gives(),
    takeTurn: async () => turn,
    commit: async ({ onVersion }: AttemptCommit) => onVersion?.(300),
  });
  const repair = async (_: unknown, onChange: (job: object) => void) => {
    onChange({ state: 'running' });
    return { state: 'done' };
  };
  const putStream = async (_: Buffer, source: StreamSource): Promise<void> => {
    while ((await source.next()) !== null);
  };
  const store = recorder.stub('store', {
    ...reads(recorder),
    ...Object.fromEntries(['put', 'delete', 'write', 'clear'].map((name) => [name, gives()])),
    get: async (key: Buffer) => valueAt(key),
    has: async (key: Buffer) => valueAt(key) !== undefined,
    commands: { run: gives(commandOutcomes[0]) },
    putStream,
    getStream: chunks,
    query: ({ join, condition }: JoinQuery, visitor: EntryVisitor) => {
      const entry = { key: b('a'), pointer: b('1k'), record: b('..1 record') };
      return condition !== undefined && visitJoined([entry], join, visitor);
    },
    watches: {},
    acquireSnapshot: () => 300,
    releaseSnapshot: ignores,
    metrics: gives('up 1'),
    pins: pins(),
    arbitration: arbiter(recorder),
    servedLeaders,
    blobs: recorder.stub('blobs', { inUse: true, devices: [], readStream: chunks, repair }),
  });
  return (port) => serveStore(store, port);
}
