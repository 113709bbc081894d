/** Calls to a node as the coordinator of commits and cuts: both ends. */

import type { CommitRequest } from '../../protocols/transaction/index.js';
import { ThemisError } from '../../runtime/base/index.js';
import {
  type BodyReader,
  bodyOf,
  bytes,
  fields,
  flag,
  listOf,
  varint,
  varintOrNull,
} from '../../runtime/codec/index.js';
import { type KeyRange, readBy, type StoreCursor } from '../../storage/state/index.js';
import type {
  Cut,
  CutPlace,
  NodeCoordinator,
  SnapshotLease,
  TransactionCommit,
} from '../../store/contract/index.js';
import {
  type Answered,
  type Caller,
  type Handlers,
  type Resource,
  readError,
  writeError,
} from '../frames/index.js';
import {
  closeResource,
  committedShards,
  methods,
  protocolNumbers,
  readKeys,
  readProtocol,
  readRange,
  readValues,
  writeKeys,
  writeRange,
  writeValues,
} from './calls.js';
import { leaseHandlers, remoteArbiter } from './lease-calls.js';
import { partFields, transactionName } from './remote-commits.js';
import { RemoteCursor } from './remote-cursor.js';
import type { ServedCalls } from './served-calls.js';
import { noSyncReads } from './sync-reads.js';

const part = fields(partFields);
const places = listOf(
  fields<Omit<CutPlace, 'laterEntries'>>({
    shard: varint,
    version: varint,
    laterKeys: listOf(bytes),
  }),
);

export function remoteCoordinator(caller: () => Caller, answered: Answered): NodeCoordinator {
  return {
    cut: (range) => new RemoteCut(caller(), answered, range),
    commit: (transaction) => answered((current) => commitAt(current, transaction)),
    arbiterOf: (shard) => remoteArbiter(answered, shard),
    outcomeOf: (name) => {
      return answered((current) => {
        transactionName.write(current.begin(methods.commitOutcome), name);
        return current.read((answer) => {
          if (answer === null) return { failure: null, knownMs: null };
          return { knownMs: varintOrNull.read(answer), failure: readError(answer) };
        });
      });
    },
  };
}

function commitAt(
  caller: Caller,
  { name, protocol, parts }: TransactionCommit,
): Promise<ThemisError | null> {
  const body = caller.begin(methods.commit);
  const shards = parts.map(({ shard }) => shard);
  committedShards.write(body, shards);
  for (const one of parts) part.write(body, one);
  transactionName.write(body, name);
  body.varint(protocolNumbers[protocol]);
  if (parts[0]?.operations[0]?.type === 'blob') body.u8(1);
  return caller.write((answer) => (answer === null ? null : readError(answer)));
}

/** The commit of a restore whose only operation has the manifest of a staged value. */
function namingValue<Part extends Pick<CommitRequest, 'operations'>>(one: Part | undefined): Part {
  const [only, ...others] = one?.operations ?? [];
  if (one !== undefined && only?.type === 'put' && others.length === 0) {
    return { ...one, operations: [{ ...only, type: 'blob' }] };
  }
  throw new ThemisError('THEMIS_MESSAGE_INVALID', 'The commit names no single large value.');
}

/** A cut that a node holds for as long as this connection lasts. */
class RemoteCut implements Cut {
  readonly taken: Promise<void>;
  readonly #caller: Caller;
  readonly #answered: Answered;
  readonly #number: number;
  readonly #unpin: () => void;

  constructor(caller: Caller, answered: Answered, range: KeyRange | null) {
    this.#caller = caller;
    this.#answered = answered;
    this.#number = caller.newResource();
    this.#unpin = caller.pin();
    this.taken = answered(() => {
      const body = this.#begin(methods.openCut);
      flag.write(body, range !== null);
      if (range !== null) writeRange(body, range);
      return caller.read(() => undefined);
    });
  }

  getMany(keys: readonly Uint8Array[]): Promise<(Buffer | undefined)[]> {
    return this.#answered(() => {
      writeKeys(this.#begin(methods.readCut), keys);
      return this.#caller.read((answer) => readValues(answer, keys.length));
    });
  }

  getSync(): never {
    return noSyncReads();
  }

  iterate(range: KeyRange): StoreCursor {
    const number = this.#caller.newResource();
    const opened = this.#answered(() => {
      const body = this.#begin(methods.cursorInCut);
      body.varint(number);
      writeRange(body, range);
      return this.#caller.read(() => undefined);
    });
    const cursor = new RemoteCursor(this.#caller, number, opened);
    return readBy(cursor, (count) => this.#answered(() => cursor.nextv(count)));
  }

  places(): Promise<readonly CutPlace[]> {
    return this.#answered(() => {
      this.#begin(methods.cutPlaces);
      return this.#caller.read((answer) => (answer === null ? [] : places.read(answer)));
    });
  }

  release(): void {
    this.#unpin();
    closeResource(this.#caller, this.#number);
  }

  #begin(method: number) {
    const body = this.#caller.begin(method);
    body.varint(this.#number);
    return body;
  }
}

class ServedCut implements Resource {
  readonly cut: Cut;
  readonly lease: SnapshotLease;

  constructor(cut: Cut, calls: ServedCalls, kind: 'snapshot' | 'iterator') {
    this.cut = cut;
    this.lease = calls.leases.grant(calls.holder(kind), async () => cut.release());
  }

  /** Throws THEMIS_SNAPSHOT_EXPIRED. */
  use<T>(read: (cut: Cut) => Promise<T>): Promise<T> {
    this.lease.check();
    return this.lease.use(() => read(this.cut));
  }

  close(): void {
    if (this.lease.close()) this.cut.release();
  }
}

/** `useShard` throws unless the caller may write to a shard. */
export function coordinatorHandlers(
  coordinator: () => NodeCoordinator,
  calls: ServedCalls,
  useShard: (shard: number) => void,
): Handlers {
  const cutOf = (body: BodyReader) => calls.resources.get(body.varint(), ServedCut);
  return {
    ...leaseHandlers((shard) => coordinator().arbiterOf(shard)),
    [methods.commit]: async (body) => {
      const parts = committedShards.read(body).map((shard) => ({ shard, ...part.read(body) }));
      for (const { shard } of parts) useShard(shard);
      const name = transactionName.read(body);
      const protocol = readProtocol(body);
      if (body.left > 0 && body.u8() === 1) parts[0] = namingValue(parts[0]);
      const failure = await coordinator().commit({ name, protocol, parts });
      return failure === null ? undefined : bodyOf((answer) => writeError(answer, failure));
    },
    [methods.commitOutcome]: async (body) => {
      const { failure, knownMs } = await coordinator().outcomeOf(transactionName.read(body));
      if (failure === null) return undefined;
      return bodyOf((answer) => {
        varintOrNull.write(answer, knownMs);
        writeError(answer, failure);
      });
    },
    [methods.openCut]: async (body) => {
      const number = body.varint();
      const range = flag.read(body) ? readRange(body) : null;
      const cut = coordinator().cut(range);
      const kind = range === null ? 'snapshot' : 'iterator';
      calls.resources.add(number, new ServedCut(cut, calls, kind));
      await cut.taken;
    },
    [methods.readCut]: async (body) => {
      const served = cutOf(body);
      const keys = readKeys(body).map((key) => Buffer.from(key));
      const values = await served.use((cut) => cut.getMany(keys));
      return bodyOf((answer) => writeValues(answer, values));
    },
    [methods.cursorInCut]: (body) => {
      const served = cutOf(body);
      const number = body.varint();
      return served.use(async (cut) => {
        const holder = calls.holder('iterator', served.lease);
        calls.addCursor(number, cut.iterate(readRange(body)), holder);
      });
    },
    [methods.cutPlaces]: async (body) => {
      const all = await cutOf(body).use(async (cut) => cut.places());
      return bodyOf((answer) => places.write(answer, [...all]));
    },
  };
}
