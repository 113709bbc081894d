/** Answers the calls of routers to the shards of this node. */

import { groupOf, previousRelease } from '../../../protocols/metadata/index.ts';
import { addSagaCounts, type SagaMeter } from '../../../protocols/saga/index.ts';
import { isThemisError, must, ThemisError } from '../../../runtime/base/index.ts';
import type { BodyReader } from '../../../runtime/codec/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { checkEventQuery, type EventLog, selectEvents } from '../../../runtime/events/index.ts';
import {
  type Clock,
  type FramePort,
  memoryFramePorts,
  nodeClock,
  packageVersion,
  type Runtime,
} from '../../../runtime/io/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import {
  type CallMeter,
  checkedGivenUp,
  checkedQuestion,
  type Observable,
} from '../../../runtime/slo/index.ts';
import { isReserved } from '../../../storage/state/index.ts';
import {
  type ArchiveProgress,
  type ComparisonRequest,
  checkedErasureRequest,
  type ErasureAnswer,
  type ErasureRequest,
  type NodeCoordinator,
  type NodeReport,
  type ServedFragments,
  type ServedValues,
  type ShardComparison,
  type ShardService,
  type StaleValue,
  type TransactionCommit,
} from '../../../store/contract/index.ts';
import type { SnapshotPins } from '../../../store/scans/index.ts';
import { Answerer, type Handlers } from '../../frames/index.ts';
import type { CallPolicy, ClientShares } from '../../resilience/index.ts';
import type { CertificateIdentity } from '../../security/index.ts';
import { checkClientCall, checkClientTargets } from '../access/client-writes.ts';
import { ConfinedCalls } from '../access/confined-calls.ts';
import type { ConfinedOwners } from '../access/confined-owners.ts';
import { CallCheck, noGuard, type SessionGuard } from '../access/session-guard.ts';
import { operationTargets } from '../calls/arguments.ts';
import { handlersOf } from '../calls/binding.ts';
import { checkingManifests, checkManifest } from '../calls/manifest-check.ts';
import { type NodeIdentity, nodeGreeting } from '../calls/node-identity.ts';
import { methodOf, methods } from '../calls/table.ts';
import { ServedCalls } from '../server/served-calls.ts';
import { clusterValueHandlers, fragmentHandlers } from '../server/served-values.ts';
import { ClientLeases } from './client-leases.ts';
import { NodeLoad, SessionAdmission } from './node-load.ts';
import { coordinatorHandlers, type Drains } from './served-coordinator.ts';
import { relayHandlers } from './served-relay.ts';
import { joinHandlers, type ServedReplica, servedReplica, shardHandlers } from './served-shard.ts';
import { SessionAnswers } from './session-answers.ts';

export interface ServedNodeDeps extends Pick<Runtime, 'timers'> {
  /** The clock by which values expire. Default: that of this machine. */
  readonly clock?: Clock;
  /** Null before the node has joined a cluster. */
  readonly identity: () => NodeIdentity | null;
  /** The shard with this number; undefined when the node has none. */
  readonly serviceOf: (group: number) => ShardService | undefined;
  /** Throws THEMIS_UNAVAILABLE while the node is not serving. */
  readonly engine: () => ServedEngine;
  /** Throws like `engine`. */
  readonly coordinator: () => NodeCoordinator;
  /** Called shortly before a write that may stall the event loop; its result, after that write. */
  readonly expectStalls?: () => (() => void) | undefined;
  /** Absent: no node drains. */
  readonly drains?: Drains;
  readonly report: () => NodeReport | Promise<NodeReport>;
  readonly archiveProgress?: () => ArchiveProgress | null;
  readonly erase: (request: ErasureRequest) => Promise<ErasureAnswer>;
  readonly comparisons: () => {
    compare(shard: number | null): Promise<ShardComparison[]>;
    answer(request: ComparisonRequest): Promise<unknown>;
  };
  readonly events?: EventLog;
  /** Learns the client of each call. Undefined while the node is not serving. */
  readonly meter?: () => Pick<CallMeter, 'client'> | undefined;
  /** Without it, no call is refused for overload. */
  readonly policy?: CallPolicy;
  /** Without it, only the bounds of each connection limit a client. */
  readonly shares?: ClientShares | undefined;
  /**
   * A session with another node of the cluster, which serves it as `client` if there is one.
   * Throws THEMIS_UNAVAILABLE for a non-member.
   */
  readonly openPeer: (node: number, client?: CertificateIdentity) => FramePort;
  /** Absent where no client has a certificate. */
  readonly owners?: ConfinedOwners;
}

export interface ServedEngine {
  /** Validates the manifests in calls. Absent where large values are stubs. */
  readonly kernel?: Kernel;
  readonly monitor: Observable & { readonly calls: Pick<CallMeter, 'gaveUp'> };
  readonly sagaMeter: SagaMeter;
  readonly largeValues: { readonly values: ServedValues; readonly fragments: ServedFragments };
  /** Pins of the callers' open resources. */
  readonly pins: SnapshotPins;
  /** Takes a snapshot of every local state. */
  takeSnapshot(): Promise<void>;
}

/** Invariant: a call is authorized, and then admitted, before its handler runs. */
export class ServedNode {
  /** Counts the leases of all clients, also those of gRPC. */
  readonly leases: ClientLeases;
  readonly #deps: ServedNodeDeps;
  readonly #shards = new Map<number, ServedReplica>();
  readonly #open = new Set<Answerer>();
  readonly #load: NodeLoad | undefined;

  constructor(deps: ServedNodeDeps) {
    const { policy, serviceOf, shares, timers } = deps;
    this.leases = new ClientLeases(timers);
    this.#deps = deps;
    this.#load = policy && new NodeLoad(policy, (shard) => serviceOf(shard) !== undefined, shares);
  }

  /**
   * Serves a connection until it ends or is silent for too long. The connection of another node has
   * `admit`, which may refuse each call; only clients are refused for overload. A relay names
   * its client in the greeting.
   */
  serve(port: FramePort, guard: SessionGuard, admit?: () => void): void {
    const check = new CallCheck(guard);
    const client = guard.caller;
    const { engine, coordinator, identity, shares } = this.#deps;
    const share = () => admission.share;
    const confined = this.#confinedOf(guard);
    const answers = new SessionAnswers(() => answerer, share, this.#deps.timers);
    const calls = new ServedCalls({
      admitsPage: ({ memory }) => answers.admits(memory),
      maySend: confined && ((entry) => confined.maySend(entry)),
      shardOf: (group) => this.#replicaOf(group),
      arbiterOf: (group) => this.leases.limited(coordinator().arbiterOf(group), share()),
      pins: () => engine().pins,
      whenSent: (answer) => answerer.whenSent(answer),
      client,
      share,
      checkCompact: () => guard.authorize('compact', ['write']),
    });
    const isIdle = (): boolean => answerer.openCalls === 0;
    const admission: SessionAdmission = new SessionAdmission(
      this.#load,
      shares,
      calls.resources,
      isIdle,
    );
    if (guard.client || admit === undefined) admission.limitAs(guard.client ?? client);
    let isClient = Boolean(guard.client);
    const handlers = this.#handlersOf(calls, guard, confined, () => isClient);
    const begin: SessionAdmission['begin'] = (method, body, handler) => {
      const meter = this.#deps.meter?.();
      if (meter !== undefined) meter.client = client;
      try {
        return admission.begin(method, body, handler);
      } finally {
        if (meter !== undefined) meter.client = null;
      }
    };
    const answerer: Answerer = new Answerer(port, {
      timers: this.#deps.timers,
      greeting: nodeGreeting(identity()),
      greeted: (greeting) => {
        if (isClient || greeting === null) return;
        isClient = true;
        admission.relayedFor(greeting.rest().toString());
      },
      serve: (method, body) => {
        const handler = handlers[method];
        if (handler === undefined) throw unknownCall(method);
        admit?.();
        check.check(method, body);
        const row = must(methodOf(method), 'it has a row');
        if (isClient) checkClientCall(row, body);
        if (!isClient || !row.readsValues) return begin(method, body, handler);
        return answers.read(row, body, (own) => begin(method, own, handler));
      },
      isContended: () => share().pace() !== undefined,
      announce: (body) => (isLongWrite(body, check) && this.#deps.expectStalls?.()) || null,
      ended: () => {
        this.#open.delete(answerer);
        calls.close();
        admission.close();
        answers.close();
      },
    });
    answerer.out.blocked = () => answers.blocked();
    this.#open.add(answerer);
  }

  /**
   * Resolves when every call has its answer, or after `answersWaitMs`: watches wait indefinitely.
   */
  answered(): Promise<void> {
    const { timers } = this.#deps;
    return new Promise((resolve) => {
      let checks = 0;
      const timer = timers.every(limits.answersPollMs, () => {
        const isOpen = [...this.#open].some(({ openCalls }) => openCalls > 0);
        if (isOpen && ++checks * limits.answersPollMs < limits.answersWaitMs) return;
        timer.cancel();
        resolve();
      });
    });
  }

  /** Ends all connections with an error that sends callers to other nodes. */
  close(): void {
    const message = 'The node is stopping; repeat the call, at a new snapshot if it had one.';
    const error = new ThemisError('THEMIS_UNAVAILABLE', message);
    for (const answerer of [...this.#open]) answerer.close(error);
    this.leases.close();
  }

  #confinedOf({ confined }: SessionGuard): ConfinedCalls | undefined {
    if (confined === undefined) return undefined;
    const { owners, coordinator, shares } = this.#deps;
    const own = must(owners, 'a node has them');
    return new ConfinedCalls(confined, own, coordinator, shares?.applications);
  }

  #handlersOf(
    calls: ServedCalls,
    guard: SessionGuard,
    confined: ConfinedCalls | undefined,
    isClient: () => boolean,
  ): Handlers {
    const { engine, coordinator, timers } = this.#deps;
    const share = () => calls.share;
    const values = () => engine().largeValues.values;
    const reader = () => ({ share: calls.share, timers, whenSent: calls.whenSent });
    const serviceAt = (group: number) => this.#replicaOf(group).service;
    const check = (manifest: Uint8Array): void => {
      const { kernel } = engine();
      if (kernel !== undefined) checkManifest(kernel, manifest);
    };
    const checkCommit = ({ parts }: TransactionCommit): void => {
      // The codec allows a manifest only as the first operation.
      const first = parts[0]?.operations[0];
      if (first?.type === 'blob') check(first.value);
      if (!isClient()) return;
      const reserved = parts.flatMap(({ operations }) =>
        operations.filter(({ key }) => isReserved(key)),
      );
      checkClientTargets(operationTargets(reserved));
    };
    const all: Handlers = {
      ...calls.handlers(),
      ...shardHandlers(serviceAt, calls, guard.caller),
      ...joinHandlers(serviceAt, (key) => this.#getStale(key), calls),
      ...coordinatorHandlers(coordinator, calls, this.#deps.drains, checkCommit),
      ...clusterValueHandlers(
        () => confined?.values(values()) ?? values(),
        calls.resources,
        reader,
      ),
      ...fragmentHandlers(() => engine().largeValues.fragments),
      ...relayHandlers((node) => this.#openRelayed(node, guard), guard, calls.resources, share),
      ...this.#nodeHandlers(guard),
    };
    const plain = checkingManifests(all, check);
    return confined?.handlers(plain) ?? plain;
  }

  /** Behind a load balancer, a client may ask this node for a relay to this node itself. */
  #openRelayed(node: number, guard: SessionGuard): FramePort {
    const { identity, openPeer, timers } = this.#deps;
    if (node !== identity()?.node) return openPeer(node, guard.confined?.confinement.identity);
    const [near, far] = memoryFramePorts(timers);
    // The relay checks the client's roles.
    this.serve(far, guard.confined ? guard : noGuard);
    return near;
  }

  #nodeHandlers(guard: SessionGuard): Handlers {
    const deps = this.#deps;
    const audited = async <T>(call: string, work: () => Promise<T>): Promise<T> => {
      try {
        const result = await work();
        guard.audit(call, null);
        return result;
      } catch (error) {
        guard.audit(call, error);
        throw error;
      }
    };
    return handlersOf({
      report: () => deps.report(),
      keyOfValue: (manifest) => deps.owners?.localKeyOf(manifest),
      archiveProgress: () => deps.archiveProgress?.() ?? null,
      events: (query) => selectEvents(deps.events?.all ?? [], checkEventQuery({ ...query })),
      wallClock: () => (deps.clock ?? nodeClock()).wallMs(),
      takeSnapshot: () => audited('takeSnapshot', () => deps.engine().takeSnapshot()),
      erase: (request) => audited('erase', async () => deps.erase(checkedErasureRequest(request))),
      compareReplicas: (shard) =>
        audited('compareReplicas', () => deps.comparisons().compare(shard)),
      comparisonRequest: (request) => deps.comparisons().answer(request),
      observe: (question) => deps.engine().monitor.observe(checkedQuestion(question)),
      observeCalls: (question) => {
        return deps.engine().monitor.observe({ ...checkedQuestion(question), withCalls: true });
      },
      countSagas: (counts) => addSagaCounts(deps.engine().sagaMeter, counts),
      countGivenUp: (counts) => {
        const { calls } = deps.engine().monitor;
        for (const [kind, count] of checkedGivenUp(counts).entries()) calls.gaveUp(kind, count);
      },
    });
  }

  #getStale(key: Uint8Array): StaleValue {
    const shard = this.#deps.coordinator().shardOf?.(key);
    return shard === undefined ? undefined : this.#deps.serviceOf(shard)?.getStale?.(key);
  }

  #replicaOf(group: number): ServedReplica {
    const service = this.#deps.serviceOf(group);
    if (service === undefined) {
      const message = `This node has no replica of shard ${groupOf(group)}.`;
      throw new ThemisError('THEMIS_NOT_LEADER', message);
    }
    const known = this.#shards.get(group);
    if (known?.service === service) return known;
    const replica = servedReplica(service);
    this.#shards.set(group, replica);
    return replica;
  }
}

/** Clients send no greeting, so a client that is too old is recognized by its calls. */
function unknownCall(method: number): ThemisError {
  const message =
    `This node runs Themis ${packageVersion()}, which has no call ${method}. It serves clients ` +
    `from ${previousRelease.version} up to its own release; upgrade the client or the nodes.`;
  return new ThemisError('THEMIS_CALL_UNKNOWN', message);
}

/** Only the size of a commit is known before it is decoded. `body` begins with the method. */
function isLongWrite(body: BodyReader, check: CallCheck): boolean {
  // No operation takes less than two bytes.
  if (body.left < 2 * limits.longWriteOperations) return false;
  const { bytes, at, left } = body;
  try {
    const method = body.u8();
    if ((methodOf(method)?.changes ?? null) === null) return false;
    check.check(method, body);
    if (method !== methods.writeInSession.number) return left >= limits.longWriteBytes;
    // Shard, session and two sequence numbers precede the count.
    for (let field = 0; field < 4; field++) body.varint();
    return body.varint() >= limits.longWriteOperations;
  } catch (error) {
    // The call itself gets this refusal.
    if (isThemisError(error)) return false;
    throw error;
  } finally {
    body.reset(bytes, at, at + left);
  }
}
