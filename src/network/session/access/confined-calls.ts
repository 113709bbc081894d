/**
 * Serves a client that is confined to sublevels, by the rules in the rows of calls/table.ts. It
 * wraps the handlers of the connection, so no other client runs any of this.
 *
 * Invariants:
 * - A handler runs only through the wrapper of its rule. Resources belong to one connection, so a
 *   call that continues a cursor, cut or stream needs no second check.
 * - A call begins in the tick of its arrival, so calls keep their order. Only `attachSession` and
 *   the writes of sessions may wait for a record, and these writes keep their order.
 * - One write at most names a large value: see confined-namings.ts.
 * - A write reaches only a shard in this node's slot map, which checks the slot of each key.
 * - Every error passes `confinedError`, and every refusal is audited.
 */
import { leaseRecordKeys } from '../../../protocols/leases/index.ts';
import { directoryKey, groupOf } from '../../../protocols/metadata/index.ts';
import { nameOf, unfinishedPageParts } from '../../../protocols/transaction/index.ts';
import {
  compareBytes,
  evictOldest,
  harmless,
  isThemisError,
  type KeyRange,
  must,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { type BodyReader, bodyOf, bodyReader } from '../../../runtime/codec/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { BlobReference, type StoreEntry } from '../../../storage/state/index.ts';
import {
  type NodeCoordinator,
  notLeader,
  type ServedValues,
  type TransactionCommit,
} from '../../../store/contract/index.ts';
import { type ChangePage, commitsOf, pageWithin } from '../../../store/watch/index.ts';
import type {
  ArgumentCodecs,
  Handler,
  Handlers,
  SentArguments,
  TableCall,
  TableHandlers,
} from '../../frames/index.ts';
import type { Applications } from '../../resilience/index.ts';
import { type Confinement, type Role, rolesIn } from '../../security/index.ts';
import { type CallTarget, writeSession } from '../calls/arguments.ts';
import { handlersOf } from '../calls/binding.ts';
import { methodOf, methods, type NamedMethod, targetsOf } from '../calls/table.ts';
import { confinedError, confinedReport } from './confined-answers.ts';
import { type ConfinedOwners, claimOf, type OwnerClaim } from './confined-owners.ts';
import {
  allowsRange,
  checkTargets,
  isOwnTransaction,
  mayRead,
  sublevelFull,
  targetText,
} from './confined-targets.ts';
import type { SessionGuard } from './session-guard.ts';

type CallRows = typeof methods;
type CallHandlers = TableHandlers<CallRows>;
type CustomName = {
  [Name in keyof CallRows]: CallRows[Name]['confined'] extends 'custom' ? Name : never;
}[keyof CallRows];
/** These rows are served by the plain handlers, over the service that `values` returns. */
type ValueName = 'stageValue' | 'continueValue' | 'keepValues' | 'abandonValue' | 'readValue';

/** Calls the plain handler of a row. */
type RunPlain = <Takes extends ArgumentCodecs, Read>(
  row: TableCall<Takes, Read>,
  ...asked: SentArguments<Takes>
) => Promise<Read>;

const read: readonly Role[] = ['read'];
const write: readonly Role[] = ['write'];
const slotsKey = directoryKey('slots');

export class ConfinedCalls {
  readonly #confinement: Confinement;
  readonly #refused: (call: string) => void;
  readonly #owners: ConfinedOwners;
  readonly #coordinator: () => NodeCoordinator;
  readonly #applications: Applications | undefined;
  /** The turns that this connection has taken, as `<shard> <ticket>`. */
  readonly #turns = new Set<string>();
  /** Resolves when the newest waiting write of a session begins; null if none waits. */
  #waiting: Promise<unknown> | null = null;

  constructor(
    { confinement, refused }: NonNullable<SessionGuard['confined']>,
    owners: ConfinedOwners,
    coordinator: () => NodeCoordinator,
    applications?: Applications,
  ) {
    this.#confinement = confinement;
    this.#refused = refused;
    this.#owners = owners;
    this.#coordinator = coordinator;
    this.#applications = applications;
  }

  /** `plain` must serve large values by `values`, and send only entries that pass `maySend`. */
  handlers(plain: Handlers): Handlers {
    const run = runnerOf(plain);
    const custom = handlersOf({
      ...this.#logHandlers(run),
      ...this.#rangeHandlers(run),
      ...this.#commitHandlers(run),
      attachSession: (shard, session) => this.#attachSession(run, shard, session),
      openCommands: async (shard) => {
        const opened = await run(methods.openCommands, shard);
        await this.#owners.record(this.#sessionClaim(shard, opened.session));
        return opened;
      },
      report: () =>
        run(methods.report).then((all) => confinedReport(all, this.#confinement.writable)),
    } satisfies Required<Pick<CallHandlers, Exclude<CustomName, ValueName>>>);
    const served: Record<number, Handler> = {};
    for (const [number, handler] of Object.entries(plain)) {
      const method = must(methodOf(Number(number)), 'a handler has a row');
      const confined = this.#byRule(method, custom[method.number] ?? handler);
      const fail = (error: unknown): never => {
        if (isThemisError(error, 'THEMIS_PERMISSION_DENIED')) this.#refused(method.name);
        throw confinedError(error);
      };
      served[method.number] = (body) => {
        if (method.confined !== 'open') this.#applications?.called(this.#confinement.writable);
        try {
          return (confined(body) as Promise<Uint8Array | undefined>).catch(fail);
        } catch (error) {
          return fail(error);
        }
      };
    }
    return served;
  }

  /** False for the key after a sublevel, which its scans include, and for the leases of others. */
  maySend([key, value]: StoreEntry): boolean {
    if (!mayRead(this.#confinement, key)) return false;
    if (value instanceof BlobReference) this.#owners.sent(key, value.manifest);
    return true;
  }

  /** A client may go on with a value that it has staged, and read a value whose key is inside. */
  values(plain: ServedValues): ServedValues {
    const [confinement, owners] = [this.#confinement, this.#owners];
    const refusal = () => confinement.refusal('this large value', 'Read its key again');
    const requireOwn = async (manifest: Uint8Array): Promise<void> => {
      if (!(await owners.verify(this.#valueClaim(manifest)))) throw refusal();
    };
    return {
      stage: async (chunks, begun) => {
        // The key comes later. A client with other sublevels is refused at its write.
        const [first] = confinement.writable;
        const isFull = confinement.writable.every((one) =>
          this.#applications?.refused.includes(one),
        );
        if (first !== undefined && isFull) throw sublevelFull(first);
        if (begun !== undefined) {
          await requireOwn(begun);
          if (!(await owners.namings.renew(begun))) throw this.#namedTwice();
        }
        const manifest = await plain.stage(chunks, begun);
        // The write may go to the next leader, which must find both records.
        const created = begun === undefined ? owners.namings.create(manifest) : null;
        const recorded = owners.recordDurably(this.#valueClaim(manifest));
        await Promise.all([created, recorded]).catch(unstaged);
        return manifest;
      },
      keep: async (manifests) => {
        for (const manifest of manifests) await requireOwn(manifest);
        return plain.keep(manifests, false);
      },
      // A key may name the value all the same, so only the collection of garbage deletes it.
      abandon: (manifest) => {
        if (!owners.isKnown(this.#valueClaim(manifest))) throw refusal();
      },
      open: async (manifest, range) => {
        const key = await owners.keyOf(manifest);
        if (key === undefined || !mayRead(confinement, key)) throw refusal();
        return plain.open(manifest, range);
      },
    };
  }

  #byRule(method: NamedMethod, handler: Handler): Handler {
    const rule = method.confined;
    if (rule === 'open' || rule === 'custom') return handler;
    return (body) => {
      if (rule === 'refused') throw this.#confinement.refusalOfCall(`the call ${method.name}`);
      const targets = targetsOf(method, body);
      const { bytes, at, left } = body;
      // Only the rows that begin with a shard look at this number.
      const shard = bodyReader()
        .reset(bytes, at, at + left)
        .varint();
      if (rule === 'scan') this.#checkScan(targets);
      else if (rule === 'inside' || groupOf(shard) !== 0) this.#check(method, shard, targets);
      else if (
        !targets.every((one) => one.kind === 'key' && compareBytes(one.key, slotsKey) === 0)
      ) {
        throw this.#confinement.refusalOfCall('the metadata shard');
      }
      if (rolesIn(method.right).includes('write')) this.#requireListed(shard);
      const isInSession = method.takes[1] === writeSession;
      return isInSession ? this.#writeInSession(handler, body, targets) : handler(body);
    };
  }

  /** Takes the large values of a write first. The writes behind it wait, or they would find a gap. */
  #writeInSession(handler: Handler, body: BodyReader, targets: readonly CallTarget[]) {
    const manifests = targets.flatMap((one) => {
      return one.kind === 'manifest' ? [one.name as Uint8Array] : [];
    });
    if (manifests.length === 0 && this.#waiting === null) return handler(body);
    const { namings } = this.#owners;
    const { bytes, at, left } = body;
    const write = `${groupOf(body.varint())}/${body.varint()}/${body.varint()}`;
    const taken = manifests.length === 0 || namings.take(manifests, write);
    const ready = Promise.allSettled([taken, this.#waiting]);
    this.#waiting = ready;
    return ready.then(async ([outcome]) => {
      if (this.#waiting === ready) this.#waiting = null;
      if (outcome.status === 'rejected') throw outcome.reason;
      if (!outcome.value) throw this.#namedTwice();
      try {
        return await (handler(bodyReader().reset(bytes, at, at + left)) as Promise<undefined>);
      } catch (error) {
        if (manifests.length > 0) await namings.failed(manifests, error);
        throw error;
      }
    });
  }

  #namedTwice(): ThemisError {
    return this.#confinement.refusal('a large value in a second write', 'Send its bytes again');
  }

  #check(method: NamedMethod, shard: number, targets: readonly CallTarget[]): void {
    const roles = rolesIn(method.right);
    if (!targets.some(({ kind }) => kind === 'writeSession')) {
      checkTargets(this.#confinement, roles, targets, this.#applications?.refused);
      return;
    }
    const claims: OwnerClaim[] = [];
    const others = targets.filter((target) => {
      if (target.kind === 'writeSession') claims.push(this.#sessionClaim(shard, target.name));
      else if (target.kind === 'manifest') claims.push(this.#valueClaim(target.name as Uint8Array));
      else return true;
      return false;
    });
    checkTargets(this.#confinement, roles, others, this.#applications?.refused);
    if (claims.every((claim) => this.#owners.isKnown(claim))) return;
    // `attachSession` and `keepValues` may wait for a record, which this call may not.
    const message = 'This node has not seen the session or value. Attach the session, and retry.';
    throw new ThemisError('THEMIS_SESSION_GAP', message);
  }

  /** A shard that is not in the map may be the target of a split, which accepts any key. */
  #requireListed(shard: number): void {
    if (groupOf(shard) === 0) throw this.#confinement.refusalOfCall('the metadata shard');
    const listed = this.#coordinator().shards?.() ?? [];
    if (!listed.some((one) => groupOf(one) === groupOf(shard))) throw notLeader(null);
  }

  /** The commit of a conditional stream names one staged value, which is taken as by a write. */
  #commit<T>(
    row: Pick<NamedMethod, 'takes' | 'right'>,
    commit: TransactionCommit,
    send: () => Promise<T>,
  ): Promise<T> {
    const [part, other] = commit.parts;
    const first = part?.operations[0];
    const isStaged = part && !other && part.operations.length === 1 && first?.type === 'blob';
    const parts = isStaged ? [{ ...part, operations: [{ ...first, type: 'put' }] }] : commit.parts;
    this.#checkArgument(row, 0, { ...commit, parts });
    for (const { shard } of commit.parts) this.#requireListed(shard);
    return isStaged ? this.#commitStaged(first.value, send) : send();
  }

  async #commitStaged<T>(manifest: Uint8Array, send: () => Promise<T>): Promise<T> {
    const { namings } = this.#owners;
    const isOwn = await this.#owners.verify(this.#valueClaim(manifest));
    if (!isOwn || !(await namings.take([manifest], null))) throw this.#namedTwice();
    try {
      const answer = await send();
      await namings.failed([manifest], answer);
      return answer;
    } catch (error) {
      await namings.failed([manifest], error);
      throw error;
    }
  }

  /** Only all leases may be listed: a scan of a part would show whether others' names are in it. */
  #checkScan(targets: readonly CallTarget[]): void {
    const isAllowed = (range: KeyRange): boolean =>
      isLeaseListing(range) || allowsRange(this.#confinement, read, range, true);
    const others = targets.filter((one) => one.kind !== 'range' || !isAllowed(one.range));
    checkTargets(this.#confinement, read, others);
  }

  /** A read of the log may span several sublevels, or be that of one receipt. */
  #checkLogRange(range: KeyRange): void {
    const confinement = this.#confinement;
    const { gte, gt, lte, lt } = range;
    const isBound = (key: Uint8Array | undefined): boolean => {
      if (key === undefined) return false;
      const name = nameOf(key);
      return confinement.allowsUntil(read, `${name.slice(0, -1)}!`, name);
    };
    const [low, high] = [gte ?? gt, lte ?? lt];
    if (low !== undefined && high !== undefined && mayRead(confinement, low)) {
      if (compareBytes(low, high) === 0) return;
      const isUserKey = (key: Uint8Array) => confinement.allows(read, nameOf(key));
      if (isUserKey(low) && (isUserKey(high) || isBound(high))) return;
    }
    throw confinement.refusal(targetText({ kind: 'range', range }));
  }

  /** Checks one argument of a custom row. */
  #checkArgument(
    { takes, right }: Pick<NamedMethod, 'takes' | 'right'>,
    at: number,
    value: unknown,
  ): void {
    checkTargets(
      this.#confinement,
      rolesIn(right),
      must(takes[at], 'the row has it').targets(value),
      this.#applications?.refused,
    );
  }

  #logHandlers(run: RunPlain) {
    const inside = (whole: ChangePage): ChangePage => {
      // A command in the log may have keys of several clients.
      const page = pageWithin(whole, (key) => mayRead(this.#confinement, key));
      // No catalog has the key of a value that was replaced since.
      for (const { changes } of page.hasLarge ? commitsOf(page) : []) {
        for (const one of changes)
          if (one.kind === 'large') this.#owners.sent(one.key, one.manifest);
      }
      return page;
    };
    return {
      changes: (shard, range, position) => {
        this.#checkLogRange(range);
        return run(methods.changes, shard, range, position).then(inside);
      },
      history: (shard, after, range) => {
        this.#checkLogRange(range);
        return run(methods.history, shard, after, range).then(inside);
      },
      // At a node, the range of these two calls selects nothing.
      nextChanges: async (shard, range, number, edit) => {
        this.#checkArgument(methods.nextChanges, 3, edit);
        const { after, page } = await run(methods.nextChanges, shard, range, number, edit);
        return { after, page: inside(page) };
      },
      areGone: (shard, range, keys) => {
        this.#checkArgument(methods.areGone, 2, keys);
        return run(methods.areGone, shard, range, keys);
      },
    } satisfies CallHandlers;
  }

  #rangeHandlers(run: RunPlain) {
    const confinement = this.#confinement;
    const isReadable = (key: Uint8Array): boolean => mayRead(confinement, key);
    return {
      space: (shard, request) => {
        const roles = request.kind === 'compact' ? write : read;
        checkTargets(confinement, roles, methods.space.takes[1].targets(request));
        return run(methods.space, shard, request);
      },
      clearUpTo: (shard, version, what) => {
        const narrowed = Array.isArray(what) ? what : this.#withoutNextKey(what as KeyRange);
        this.#checkArgument(methods.clearUpTo, 2, narrowed);
        this.#requireListed(shard);
        return run(methods.clearUpTo, shard, version, narrowed);
      },
      recordClear: (marks, range) => {
        const narrowed = this.#withoutNextKey(range);
        this.#checkArgument(methods.recordClear, 1, narrowed);
        for (const { shard } of marks) this.#requireListed(shard);
        return run(methods.recordClear, marks, narrowed);
      },
      openCut: (number, range) => {
        if (range !== null) this.#checkScan([{ kind: 'range', range }]);
        return run(methods.openCut, number, range);
      },
      cutPlaces: async (number) => {
        const cuts = await run(methods.cutPlaces, number);
        return cuts.map((cut) => ({ ...cut, laterKeys: cut.laterKeys.filter(isReadable) }));
      },
    } satisfies CallHandlers;
  }

  #commitHandlers(run: RunPlain) {
    const failureOf = <T>(answer: T) => (isThemisError(answer) ? confinedError(answer) : answer);
    return {
      takeTurn: async (shard, keys) => {
        this.#checkArgument(methods.takeTurn, 1, keys);
        const ticket = await run(methods.takeTurn, shard, keys);
        evictOldest(this.#turns.add(`${shard} ${ticket}`), limits.openResourcesMax);
        return ticket;
      },
      // A turn of an earlier connection ends by its timer.
      leaveTurn: (shard, ticket) => {
        return this.#turns.delete(`${shard} ${ticket}`)
          ? run(methods.leaveTurn, shard, ticket)
          : null;
      },
      commit: (commit) =>
        this.#commit(methods.commit, commit, () => run(methods.commit, commit)).then(failureOf),
      commitUnderBallot: (commit) =>
        this.#commit(methods.commitUnderBallot, commit, () =>
          run(methods.commitUnderBallot, commit),
        ).then(failureOf),
      commitForVersion: (commit) =>
        this.#commit(methods.commitForVersion, commit, () =>
          run(methods.commitForVersion, commit),
        ).then(failureOf),
      commitOutcome: async (name) => {
        this.#checkArgument(methods.commitOutcome, 0, name);
        const outcome = await run(methods.commitOutcome, name);
        return { ...outcome, failure: failureOf(outcome.failure) };
      },
      unfinishedCommits: async (shard, wanted) => {
        const own = [];
        // A short page ends the listing, so the page must be filled from those that follow.
        for (let next = wanted; own.length < unfinishedPageParts;) {
          const parts = await run(methods.unfinishedCommits, shard, next);
          own.push(...parts.filter(({ id }) => isOwnTransaction(this.#confinement, id)));
          const last = parts[unfinishedPageParts - 1];
          if (last === undefined) break;
          next = { after: last.number };
        }
        return own.slice(0, unfinishedPageParts);
      },
    } satisfies CallHandlers;
  }

  async #attachSession(run: RunPlain, shard: number, session: number | null) {
    if (session === null) {
      const position = await run(methods.attachSession, shard, null);
      await this.#owners.record(this.#sessionClaim(shard, position.client));
      return position;
    }
    const verified = this.#owners.verify(this.#sessionClaim(shard, session));
    if (await verified.catch(harmless('the client opens another session'))) {
      return run(methods.attachSession, shard, session);
    }
    // Only the leader may end a session: another node may fail to read a record that exists.
    await run(methods.confirm, shard);
    throw new ThemisError(
      'THEMIS_SESSION_EXPIRED',
      `Session ${session} is not one of this client's. Writes without an answer may or may not ` +
        'have happened; read them, and open a new session.',
    );
  }

  /** A sublevel's `clear` includes the first key after it, which is not the client's to delete. */
  #withoutNextKey(range: KeyRange): KeyRange {
    const { lte, ...others } = range;
    if (lte === undefined || this.#confinement.allows(write, nameOf(lte))) return range;
    return { ...others, lt: lte };
  }

  #sessionClaim(shard: number, session: unknown): OwnerClaim {
    return claimOf(this.#confinement.owner, 'session', `${groupOf(shard)} ${session}`);
  }

  #valueClaim(manifest: Uint8Array): OwnerClaim {
    return claimOf(this.#confinement.owner, 'value', manifest);
  }
}

/** No key names a value that is being staged, so its client may send it again. */
function unstaged(error: unknown): never {
  if (!isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN')) throw error;
  const message = 'The owner of a large value could not be recorded. Nothing was written; retry.';
  throw new ThemisError('THEMIS_UNAVAILABLE', message, error);
}

function isLeaseListing({ gte, gt, lte, lt }: KeyRange): boolean {
  const isSame = (key: Uint8Array | undefined, other: Uint8Array | undefined): boolean =>
    key !== undefined && other !== undefined && compareBytes(key, other) === 0;
  return !gt && !lte && isSame(gte, leaseRecordKeys.gte) && isSame(lt, leaseRecordKeys.lt);
}

/** Encodes the arguments again, so that a handler gets exactly the values that were checked. */
function runnerOf(plain: Handlers): RunPlain {
  return ({ number, takes, gives }, ...asked) => {
    const body = bodyOf((out) => {
      for (const [at, codec] of takes.entries()) codec.write(out, asked[at] as never);
    });
    const handler = must(plain[number], 'a node answers the call');
    return (handler(bodyReader(Buffer.from(body))) as Promise<Uint8Array | undefined>).then(
      (answer) => {
        return gives.decode(answer === undefined ? null : bodyReader(Buffer.from(answer)), asked);
      },
    );
  };
}
