/**
 * Takes the ranges in doubt of a salvaged state from the other replicas of its group.
 *
 *   1  The state is open, applies the log, and refuses reads of its ranges in doubt.
 *   2  A survey asks each voter for its own doubts. The repair table judges the answers.
 *   3  If a peer has a range, the state is closed, and takes it page by page (range-pages.ts).
 *      The replica keeps voting meanwhile, and the peer keeps serving.
 *   4  The state opens again, and is exact once it has applied the log up to the pages' index.
 *
 * No step needs a leader, so replicas that are all damaged repair each other. A state with ranges
 * in doubt leads only while no peer can give them; it then serves all other keys. It reports them
 * as lost only once every voter has answered that it lacks them, and its own log does, too.
 */
import { votersOf } from '../../../protocols/consensus/index.ts';
import { assert, compareKeys, probe } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { pause, type TimerHandle } from '../../../runtime/io/index.ts';
import {
  asDamaged,
  bytesOfRecords,
  type RepairPage,
  rangesText,
  readMeta,
  type StoredRange,
  withoutRange,
} from '../../../storage/state/index.ts';
import type { PeerCondition } from '../../../storage/tables/index.ts';
import { stateDirectory } from '../../../store/core/index.ts';
import { groupName } from '../../../store/health/index.ts';
import type { LaggingMembers } from '../driver/lagging-members.ts';
import type { HostedDeps, OpenReplica } from '../shard/open-replica.ts';
import type { RangeExchange } from './range-exchange.ts';
import type { RangeAnswer } from './range-messages.ts';
import type { RestoreSources } from './restore-sources.ts';
import { lostKeys } from './state-failure.ts';

export interface RangeRepairDeps extends Pick<HostedDeps, 'backend' | 'setting' | 'metrics'> {
  readonly replica: OpenReplica;
  readonly exchange: RangeExchange;
  readonly lagging: Pick<LaggingMembers, 'nameAt'>;
  readonly sources: Pick<RestoreSources, 'turnToLog'>;
  /** Whether to discard the ranges that no peer has. */
  readonly acceptsLoss: boolean;
  /** Called after each survey that leaves the state open. */
  readonly surveyed: (mayLead: boolean) => void;
  /** Called with the end of each page that has arrived. */
  readonly fetched: (to: Uint8Array) => void;
  /** Closes the state, runs `work`, and opens the state again. */
  readonly whileClosed: (work: () => Promise<void>) => void;
}

interface SurveyedPeer {
  readonly node: number;
  readonly condition: PeerCondition;
  /** The ranges in doubt here that are not in doubt there; null without a usable state. */
  readonly offered: readonly StoredRange[] | null;
}

/** The best condition of any peer is that of the group. */
const conditionsByRank = ['sound', 'busy', 'unreachable', 'damaged'] as const;

/** Lives as long as one open state. Invariant: one survey runs or waits at a time. */
export class RangeRepair {
  fetchedBytes = 0;
  /** The voters that may have the ranges, and could not give them at the last survey. */
  awaitedPeers: readonly number[] = [];
  readonly #deps: RangeRepairDeps;
  readonly #beganMs: number;
  #timer: TimerHandle | null;
  /** The applied index at the previous survey. A peer below it lags too far to give a page. */
  #surveyedIndex: number;
  /** The action of the repair table that the last event has reported. */
  #reported: 'limp' | 'salvage' | null = null;

  constructor(deps: RangeRepairDeps) {
    this.#deps = deps;
    this.#beganMs = deps.backend.clock.monotonicMs();
    this.#surveyedIndex = deps.replica.appliedIndex;
    this.#timer = this.#surveyLater();
  }

  /** Ends the surveys. */
  close(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** The delay is random, so that damaged replicas do not close their states at the same time. */
  #surveyLater(): TimerHandle {
    const { backend, replica } = this.#deps;
    const { timers, random, events, clock } = backend;
    const name = `survey ${replica.driver.self.node} ${replica.group} ${clock.monotonicMs()}`;
    const spanMs = this.#isPatient ? limits.rangeRetryMs : limits.rangeSurveyMsMax;
    const timer: TimerHandle = timers.after(1 + random.stream(name).below(spanMs), async () => {
      await this.#survey().catch((error) => events.workFailed('The repair of ranges', error));
      if (this.#timer === null) return;
      assert(this.#timer === timer, 'one survey runs or waits at a time');
      this.#timer = this.#surveyLater();
    });
    return timer;
  }

  get #isPatient(): boolean {
    return this.#deps.backend.clock.monotonicMs() - this.#beganMs < limits.rangePatienceMs;
  }

  async #survey(): Promise<void> {
    const { replica, exchange, backend, acceptsLoss, surveyed, whileClosed } = this.#deps;
    const peers = await this.#askVoters();
    if (this.#timer === null || peers === null) return;
    const { conditions } = replica.checkpoint;
    const best = conditionsByRank.find((one) => peers.some(({ condition }) => condition === one));
    const isUnaided = best !== 'sound' && best !== 'busy';
    if (isUnaided && this.#reported === null && (await this.#turnsToLog())) return;
    conditions.peersAre(best ?? 'none');
    this.awaitedPeers = peers.flatMap(({ node, condition }) =>
      condition === 'busy' || condition === 'unreachable' ? node : [],
    );
    const { action, mayDiscard } = conditions.plan;
    const isGiving = backend.clock.monotonicMs() - exchange.gaveAtMs < limits.rangeRetryMs;
    // One replica discards, and the others take its result, so that all keep the same records.
    const isFirst = peers.every(({ node, offered }) => !offered || node > replica.driver.self.node);
    if (action === 'fetch' && !isGiving) whileClosed(() => this.#fetch(peers));
    else if (mayDiscard && acceptsLoss && isFirst) whileClosed(() => this.#discard());
    else {
      const mayLead = action === 'limp' || action === 'salvage';
      if (mayLead) this.#report(action);
      surveyed(mayLead);
    }
  }

  /** Also true if the state has closed meanwhile. */
  async #turnsToLog(): Promise<boolean> {
    const { replica, sources } = this.#deps;
    const group = replica.driver.runningReplica(replica.group);
    if (group === undefined) return true;
    if (!(await sources.turnToLog(group))) return this.#timer === null;
    replica.stateFailed(lostKeys());
    return true;
  }

  /** Null once the node has stopped, and if the state must give way to a whole copy. */
  async #askVoters(): Promise<SurveyedPeer[] | null> {
    const { replica, exchange } = this.#deps;
    const group = replica.driver.runningReplica(replica.group);
    if (group === undefined) return null;
    const others = votersOf(group.membership).filter(
      ({ node }) => node !== replica.driver.self.node,
    );
    const ask = async (node: number) =>
      this.#judge(node, await exchange.ask(node, { kind: 'doubts' }));
    const peers = await Promise.all(others.map(({ node }) => ask(node)));
    this.#surveyedIndex = replica.appliedIndex;
    return peers;
  }

  async #judge(node: number, answer: RangeAnswer | null): Promise<SurveyedPeer> {
    const unready = this.#isPatient ? 'busy' : 'unreachable';
    if (answer?.kind === 'stateless') return { node, condition: 'damaged', offered: null };
    if (answer?.kind !== 'doubts') return { node, condition: unready, offered: null };
    // A peer that the log no longer continues needs a whole copy, and never reaches this index.
    const lags = answer.index > 0 && answer.index < this.#surveyedIndex && !this.#isPatient;
    if (lags && (await this.#deps.lagging.nameAt(answer.index)) === null) {
      return { node, condition: 'damaged', offered: null };
    }
    let offered: readonly StoredRange[] = this.#deps.replica.doubts.ranges;
    for (const range of answer.ranges) offered = withoutRange(offered, range);
    if (offered.length === 0) return { node, condition: 'damaged', offered };
    return { node, condition: answer.index >= this.#surveyedIndex ? 'sound' : unready, offered };
  }

  async #fetch(peers: readonly SurveyedPeer[]): Promise<void> {
    const { backend, setting } = this.#deps;
    // With this handle open, LevelDB does not recover its files for each task.
    const store = await backend.openReadHandle(stateDirectory(setting.directory));
    const taken: StoredRange[] = [];
    try {
      const { appliedIndex } = await readMeta(store, backend.kernel.kernel);
      for (const { node, condition, offered } of peers) {
        if (condition !== 'sound' || offered === null) continue;
        const wanted = taken.reduce((rest, range) => withoutRange(rest, range), offered);
        taken.push(...(await this.#fetchFrom(node, wanted, appliedIndex)));
      }
    } finally {
      await store.close();
    }
  }

  /** Returns the ranges that have arrived, which are fewer if the peer stops giving. */
  async #fetchFrom(peer: number, ranges: readonly StoredRange[], index: number) {
    const { backend, setting, metrics } = this.#deps;
    let bytes = 0;
    const taken: StoredRange[] = [];
    for (let wanted = ranges; wanted[0] !== undefined;) {
      const page = await this.#askPage(peer, wanted[0], index);
      if (page === null) break;
      await backend.compute('apply-range-page', { ...setting, page });
      probe('range taken from a peer');
      this.#deps.fetched(page.to);
      const pageBytes = bytesOfRecords(page.changed.flatMap(({ records }) => records));
      metrics.rangeRepairBytes.add(pageBytes);
      bytes += pageBytes;
      this.fetchedBytes += pageBytes;
      // Adjacent pages are joined, since the rest of a copy may have thousands.
      const last = taken.at(-1);
      const joined = last && compareKeys(last.to, page.from) === 0 ? taken.pop() : undefined;
      taken.push({ from: (joined ?? page).from, to: page.to });
      wanted = withoutRange(wanted, page);
    }
    if (taken.length > 0) {
      this.#record(
        'warn',
        'ranges fetched',
        `took ${bytes} bytes of damaged or missing ranges from node ${peer}.`,
        { peer, bytes },
      );
    }
    return taken;
  }

  async #askPage(peer: number, range: StoredRange, index: number): Promise<RepairPage | null> {
    const { backend, setting, exchange } = this.#deps;
    const summary = await backend.compute('summarize-range', { ...setting, range });
    for (let attempt = 0; attempt < limits.rangePageAttemptsMax; attempt++) {
      const answer = await exchange.ask(peer, { kind: 'page', index, summary });
      if (answer?.kind === 'page') {
        // An older page would undo writes that this state has applied.
        const { page } = answer;
        return page.index >= index && compareKeys(page.to, range.from) > 0 ? page : null;
      }
      if (answer?.kind !== 'busy') break;
      await pause(backend.timers, limits.rangeRetryMs);
    }
    return null;
  }

  async #discard(): Promise<void> {
    const { backend, setting, replica } = this.#deps;
    assert(this.#deps.acceptsLoss, 'ranges are discarded only if their loss is accepted');
    this.#record('error', 'ranges discarded', `discards the damaged ${this.#rangesText}.`);
    const name = `${replica.group}/${backend.clock.wallMs()}`;
    await backend.compute('discard-ranges', { ...setting, name });
  }

  #report(action: 'limp' | 'salvage'): void {
    if (this.#reported === action) return;
    this.#reported = action;
    const keys = this.#rangesText;
    if (action === 'salvage') {
      this.#record('error', 'ranges lost', `finds no replica that can give the ${keys}.`);
    } else this.#record('warn', 'ranges awaited', `waits for a replica that has the ${keys}.`);
  }

  get #rangesText(): string {
    return rangesText(this.#deps.replica.doubts.ranges.map(asDamaged));
  }

  #record(level: 'warn' | 'error', event: string, what: string, details = {}): void {
    const { backend, replica } = this.#deps;
    const { node } = replica.driver.self;
    const message = `The replica of ${groupName(replica.group)} on node ${node} ${what}`;
    backend.events.record(level, event, message, { node, shard: replica.group, ...details });
  }
}
