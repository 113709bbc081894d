/** Applies a sublevel's default TTL to the puts that have no expiry of their own. */
import { hasOnlyLifetimes } from '../level/index.js';

/** An operation as abstract-level's hooks get it. */
interface HookedOperation {
  readonly type: 'put' | 'del';
  readonly sublevel?: unknown;
  readonly expiresMs?: number | undefined;
  ttlMs?: number | undefined;
}

interface HookBatch {
  add(operation: HookedOperation): HookBatch;
}

type HookFunction = (operation: HookedOperation, batch: HookBatch) => void;

interface HookedLevel {
  readonly parent: HookedLevel | null;
  /** abstract-level replaces `run` whenever a function is added or deleted. */
  readonly hooks: { readonly prewrite: { run: HookFunction } };
}

type TtlOf = (level: unknown) => number | undefined;

/** The TTL that the hooks give to a put of this level. */
export function defaultTtl(level: object): number | undefined {
  return 'db' in level ? (level as { readonly ttlMs?: number }).ttlMs : undefined;
}

const timed = new WeakSet<HookedLevel>();

/** Hooks the sublevel and its ancestors, since a write at an ancestor can name the sublevel. */
export function timeWritesOf(sublevel: object, ttlOf: TtlOf): void {
  let level = sublevel as HookedLevel | null;
  for (; level !== null && !timed.has(level); level = level.parent) {
    timed.add(level);
    addHook(level, ttlOf);
  }
}

function addHook(level: HookedLevel, ttlOf: TtlOf): void {
  const { prewrite } = level.hooks;
  const give = (operation: HookedOperation): HookedOperation => {
    const { type, ttlMs, expiresMs, sublevel } = operation;
    if (type === 'put' && ttlMs === undefined && expiresMs === undefined) {
      operation.ttlMs = ttlOf(sublevel ?? level);
    }
    return operation;
  };
  // Operations that a hook adds pass no hook of that level, so they get their TTL here.
  let run = prewrite.run;
  const set = (next: HookFunction): void => {
    Reflect.set(prewrite, hasOnlyLifetimes, next === give);
    run = (operation, batch) => {
      const add = (added: HookedOperation): HookBatch => {
        batch.add(give(added));
        return timing;
      };
      const timing = { add };
      next(operation, timing);
    };
  };
  Object.defineProperty(prewrite, 'run', { get: () => run, set });
  // The level's own `add` would wrap the function, which `set` must recognize.
  Object.getPrototypeOf(prewrite).add.call(prewrite, give);
}
