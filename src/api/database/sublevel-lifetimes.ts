/** Gives the time to live of a sublevel to the puts into it that have no time of their own. */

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
  readonly hooks: { readonly prewrite: { run: HookFunction; add(hook: HookFunction): void } };
}

type TtlOf = (level: unknown) => number | undefined;

const timed = new WeakSet<HookedLevel>();

/** A write at an ancestor may name the sublevel; lower levels then receive only the key. */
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
  // No hook of a level sees the operations that its hooks add, so they are timed as they are added.
  let run = prewrite.run;
  const set = (next: HookFunction): void => {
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
  prewrite.add(give);
}
