/** Plans actions, runs those that are confirmed, and lists their progress. */

import type { Themis } from '../../../api/database/index.ts';
import { openQueue } from '../../../modules/queue/index.ts';
import { isThemisError, must, ThemisError, usageError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Clock, FileSystem } from '../../../runtime/io/index.ts';
import type { RepairJob } from '../../../storage/blob/index.ts';
import type {
  ActionForecast,
  ActionPlan,
  ConsoleAction,
  ConsoleJob,
  StoreAction,
} from '../model.ts';
import { counted } from '../phrases.ts';
import { lackOfRights } from './action-rights.ts';
import { inApplication } from './applications.ts';
import { clusterForecast } from './cluster-forecasts.ts';
import { failureOf } from './failure.ts';
import { newSecret } from './logins.ts';
import { storeForecast } from './store-forecasts.ts';
import type { ConsoleTarget } from './target.ts';

export interface ConsoleActionsDeps {
  readonly target: ConsoleTarget;
  readonly clock: Clock;
  readonly fileSystem: FileSystem;
}

interface ShownPlan {
  readonly id: string;
  readonly action: ConsoleAction;
  readonly forecast: ActionForecast;
}

const accepted = {
  drain: 'It is drained.',
  leave: 'Its replicas move to other nodes.',
  stay: 'It stays.',
  fence: 'It is fenced.',
  move: 'The move has begun.',
  split: 'The split has begun.',
};

export class ConsoleActions {
  readonly #deps: ConsoleActionsDeps;
  readonly #closing = new AbortController();
  readonly #running = new Set<Promise<void>>();
  #plans: ShownPlan[] = [];
  #jobs: ConsoleJob[] = [];

  constructor(deps: ConsoleActionsDeps) {
    this.#deps = deps;
  }

  /** The newest first. */
  get jobs(): readonly ConsoleJob[] {
    return this.#jobs;
  }

  /** Changes nothing. */
  async plan(action: ConsoleAction): Promise<ActionPlan> {
    const forecast = await this.#forecast(action);
    const { words, ...shown } = forecast;
    const sublevel = 'application' in action ? ['--sublevel', action.application] : [];
    const flags = [...sublevel, ...this.#deps.target.flags];
    // An id, a name or a folder may look like a flag.
    const at = words.findIndex((word) => word.startsWith('-'));
    const all = at < 0 ? [...words, ...flags] : words.toSpliced(at, 0, ...flags, '--');
    const command = ['themis', ...all].map(shellWord).join(' ');
    if (forecast.refusal !== null) return { ...shown, command, id: null };
    const id = newSecret();
    this.#plans = [...this.#plans, { id, action, forecast }].slice(-limits.consoleRecordsMax);
    return { ...shown, command, id };
  }

  /** Starts a planned action. Throws THEMIS_PLAN_OUTDATED, and then has changed nothing. */
  async run(id: string): Promise<ConsoleJob> {
    const plan = this.#plans.find((one) => one.id === id);
    this.#plans = this.#plans.filter((one) => one !== plan);
    if (plan === undefined) {
      throw new ThemisError('THEMIS_PLAN_OUTDATED', 'This plan is unknown, or has been run.');
    }
    if (JSON.stringify(await this.#forecast(plan.action)) !== JSON.stringify(plan.forecast)) {
      const message = 'Nothing was done: the consequences have changed since they were shown.';
      throw new ThemisError('THEMIS_PLAN_OUTDATED', message);
    }
    if (this.#running.size >= limits.consoleRecordsMax) {
      throw new ThemisError('THEMIS_UNAVAILABLE', 'Too many actions run; wait for one to end.');
    }
    return this.#start(plan);
  }

  /** Cancels backups, and stops waiting for repairs. */
  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all(this.#running);
  }

  async #forecast(action: ConsoleAction): Promise<ActionForecast> {
    const { target, fileSystem } = this.#deps;
    const rights = await target.cluster?.rights();
    const refusal = rights === undefined ? null : lackOfRights(action, rights);
    const permitted = (forecast: ActionForecast): ActionForecast =>
      refusal === null ? forecast : { ...forecast, effects: [], warnings: [], refusal };
    if (!('node' in action || 'shard' in action)) {
      return permitted(await storeForecast(action, target, fileSystem));
    }
    if (target.cluster === null) {
      throw usageError('An embedded store has no nodes to act on.');
    }
    const forecast = permitted(clusterForecast(action, await target.health()));
    if (action.kind !== 'fence' || forecast.refusal !== null) return forecast;
    try {
      await target.cluster.rehearseFence(action.node);
      return forecast;
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_FENCE_REFUSED')) throw error;
      return { ...forecast, effects: [], warnings: [], refusal: error.message };
    }
  }

  #start({ action, forecast: { title } }: ShownPlan): ConsoleJob {
    const number = (this.#jobs[0]?.number ?? 0) + 1;
    const startedMs = this.#deps.clock.wallMs();
    const job: ConsoleJob = { number, title, startedMs, state: 'running', text: 'Started.' };
    const isKept = ({ state }: ConsoleJob, i: number) =>
      state === 'running' || i < limits.consoleRecordsMax;
    this.#jobs = [job, ...this.#jobs].filter(isKept);
    const report = (state: ConsoleJob['state'], text: string): void => {
      this.#jobs = this.#jobs.map((one) => (one.number === number ? { ...one, state, text } : one));
    };
    const running = this.#perform(action, (text) => report('running', text))
      .then(
        (text) => report('done', text),
        (error: unknown) => report('failed', Object.values(failureOf(error)).join(': ')),
      )
      .finally(() => this.#running.delete(running));
    this.#running.add(running);
    return job;
  }

  /** Resolves with the result in words. */
  async #perform(action: ConsoleAction, progress: (text: string) => void): Promise<string> {
    if (!('node' in action || 'shard' in action)) {
      const application = 'application' in action ? action.application : '';
      const perform = (store: Themis) => this.#performOnStore(store, action, progress);
      return inApplication(this.#deps.target, application, perform);
    }
    const cluster = must(this.#deps.target.cluster, 'the plan was for a cluster');
    return (await cluster.change(action)) ?? accepted[action.kind];
  }

  async #performOnStore(
    store: Themis,
    action: StoreAction,
    progress: (text: string) => void,
  ): Promise<string> {
    const { signal } = this.#closing;
    switch (action.kind) {
      case 'repair':
      case 'scrub': {
        const onProgress = (job: RepairJob) => progress(repairText(job));
        const job = await store[action.kind]({ signal, onProgress });
        if (job.success) return repairText(job);
        throw new ThemisError('THEMIS_TASK_FAILED', `${repairText(job)} ${job.errorMessage ?? ''}`);
      }
      case 'resolve':
        return `It is ${await store.transactions.resolve(action.id, { signal })} in all shards.`;
      case 'resume':
        return `It goes on at step ${(await store.sagas.resume(action.id, { signal })).step}.`;
      case 'retry':
        if (await openQueue(store, action.queue).retry(action.id)) return 'It waits for a worker.';
        throw new ThemisError(
          'THEMIS_PLAN_OUTDATED',
          'Nothing was done: the job has just changed.',
        );
      case 'backup': {
        const verbs = { check: 'Checked', copy: 'Copied', verify: 'Verified' };
        const entriesText = (entries: number) => counted(entries, 'entry', 'entries');
        const { entries } = await store.backup(action.folder, {
          signal,
          onProgress: ({ phase, entries }) => progress(`${verbs[phase]} ${entriesText(entries)}.`),
        });
        return `Complete: ${entriesText(entries)}.`;
      }
    }
  }
}

function repairText({ documentsScanned, documentsRepaired, documentsFailed }: RepairJob): string {
  const failed = documentsFailed === 0 ? '' : `, ${documentsFailed} failed`;
  return `${counted(documentsScanned, 'large value')} checked, ${documentsRepaired} repaired${failed}.`;
}

/** Quotes an argument, so that a pasted command cannot execute text from a saga's id. */
function shellWord(word: string): string {
  if (/^[\w@%+=:,./-]+$/.test(word)) return word;
  if (!/\p{C}/u.test(word)) return `'${word.replaceAll("'", "'\\''")}'`;
  const escaped = (one: string) => Buffer.from(one).toString('hex').replace(/../g, '\\x$&');
  return `$'${word.replace(/[\p{C}\\']/gu, escaped)}'`;
}
