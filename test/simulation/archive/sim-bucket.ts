/** A bucket in virtual time: requests take a while each way, lists longer, and it may be away. */
import type { ObjectStore, RandomStream } from '../../../src/runtime/io/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { ArchiveObjects, accessTo } from '../../../src/store/backup/archive/archive-objects.ts';
import type { ArchiveOptions } from '../../../src/store/backup/archive/archiver.ts';
import { Archiver } from '../../../src/store/backup/index.ts';
import type { SimLife } from '../nodes/sim-life.ts';
import type { Scheduler } from '../scheduler.ts';

type Request = keyof ObjectStore;

const location = '/archive';
/** The prices of Amazon's standard class, in dollars a request. */
const prices: Record<Request, number> = {
  create: 5e-6,
  list: 5e-6,
  get: 4e-7,
  has: 4e-7,
  remove: 0,
};

export class SimBucket {
  readonly objects = new Map<string, Buffer>();
  readonly requests: { readonly host: string; readonly kind: Request }[] = [];
  /** The longest way of a request or an answer, and what a list may add to it. */
  delayMaxMs = 20;
  listMaxMs = 0;
  /** Since when requests fail, before or after they take effect; null while it works. */
  awaySinceMs: number | null = null;
  readonly #scheduler: Scheduler;
  readonly #random: RandomStream;

  constructor(scheduler: Scheduler, random: RandomStream) {
    this.#scheduler = scheduler;
    this.#random = random;
  }

  get dollars(): number {
    return this.requests.reduce((sum, { kind }) => sum + prices[kind], 0);
  }

  async archiverFor(life: SimLife, given: ArchiveOptions = {}): Promise<Archiver> {
    const objects = this.#through((kind, effect) => this.#send(life, kind, effect));
    const options = { archive: location, ...given };
    return (await Archiver.of('/store', options, depsOf(life, objects))) as Archiver;
  }

  /** For oracles and operators: no time passes, and nothing fails. */
  open(life: SimLife): Promise<ArchiveObjects | null> {
    const deps = depsOf(
      life,
      this.#through(async (_, effect) => effect()),
    );
    const { signal } = new AbortController();
    return ArchiveObjects.find(accessTo({ kind: 'folder', location }, null, deps, signal));
  }

  #through(send: <T>(kind: Request, effect: () => T) => Promise<T>): ObjectStore {
    const { objects } = this;
    return {
      get: (name) => send('get', () => objects.get(name) ?? null),
      has: (name) => send('has', () => objects.has(name)),
      remove: (name) => send('remove', () => void objects.delete(name)),
      create: (name, bytes) => {
        const own = Buffer.from(bytes);
        return send('create', () => !objects.has(name) && objects.set(name, own).has(name));
      },
      list: (folder) => {
        const prefix = folder === '' ? '' : `${folder}/`;
        return send('list', () => {
          const inside = [...objects.keys()].filter((name) => name.startsWith(prefix));
          const names = inside.map((name) => name.slice(prefix.length).replace(/\/.*/, ''));
          return [...new Set(names)].sort();
        });
      },
    };
  }

  /** A request of a process that has ended still takes effect. */
  #send<T>(life: SimLife, kind: Request, effect: () => T): Promise<T> {
    const delayMs = (maxMs: number): number => this.#random.float() * maxMs;
    this.requests.push({ host: life.host, kind });
    return new Promise((resolve, reject) => {
      this.#scheduler.after(delayMs(this.delayMaxMs), () => {
        const isAway = this.awaySinceMs !== null;
        const answer = isAway && this.#random.chance(0.7) ? null : effect();
        const backMs = delayMs(this.delayMaxMs + (kind === 'list' ? this.listMaxMs : 0));
        life.timers.after(backMs, () =>
          isAway ? reject(new Error('away')) : resolve(answer as T),
        );
      });
    });
  }
}

function depsOf({ clock, timers }: SimLife, objects: ObjectStore) {
  return { clock, timers, random: seededRandom(1), keepAlive: () => () => undefined, objects };
}
