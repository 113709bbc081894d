/**
 * The renames and deletions that no batch waits for. Freeing a segment's blocks takes about ten
 * milliseconds, so the log thread only queues these changes, and another thread applies them.
 *
 * When the log needs their result at once, as on a full disk, it applies the queue itself, even
 * while the other thread does the same. That is safe, because both keep the order, a change of a
 * missing file counts as done, and the log never reuses a name that a change has removed.
 */
import { type FileSystem, unlessRefused, withFile } from '../../runtime/io/index.ts';

/** Plain data, sent between threads. The failure of an optional change costs only space. */
export type FileChange = { readonly path: string; readonly isOptional?: true } & (
  | { readonly kind: 'rename'; readonly to: string }
  | { readonly kind: 'unlink' }
  | { readonly kind: 'shrink'; readonly bytes: number }
  | { readonly kind: 'syncDirectory' }
);

/** Throws the system's errors. */
export function applyChange(fileSystem: FileSystem, change: FileChange): void {
  const apply = () => callFor(fileSystem, change);
  if (change.isOptional) unlessRefused(apply);
  else if (change.kind === 'syncDirectory') apply();
  else unlessRefused(apply, 'ENOENT');
}

function callFor(fileSystem: FileSystem, change: FileChange): void {
  const { path } = change;
  switch (change.kind) {
    case 'rename':
      fileSystem.rename(path, change.to);
      break;
    case 'unlink':
      fileSystem.unlink(path);
      break;
    case 'shrink':
      withFile(fileSystem, path, { access: 'read-write' }, (file) => {
        if (file.size() > change.bytes) file.truncate(change.bytes);
      });
      break;
    case 'syncDirectory':
      fileSystem.syncDirectory(path);
      break;
  }
}

/** Invariant: a change leaves the queue only after it and all earlier changes were applied. */
export class FileChanges {
  readonly #fileSystem: FileSystem;
  readonly #queue = new Set<FileChange>();
  #lent: readonly FileChange[] | null = null;

  constructor(fileSystem: FileSystem) {
    this.#fileSystem = fileSystem;
  }

  get isEmpty(): boolean {
    return this.#queue.size === 0;
  }

  get queued(): FileChange[] {
    return [...this.#queue];
  }

  add(change: FileChange): void {
    this.#queue.add(change);
  }

  /** Applies the queue in this thread; false if it was empty. A call that threw can be repeated. */
  apply(): boolean {
    const hasAny = !this.isEmpty;
    for (const change of this.#queue) {
      applyChange(this.#fileSystem, change);
      this.#queue.delete(change);
    }
    return hasAny;
  }

  /** The changes for another thread. Null if there are none, and until `returned`. */
  lend(): readonly FileChange[] | null {
    if (this.isEmpty || this.#lent !== null) return null;
    this.#lent = this.queued;
    return this.#lent;
  }

  /** Ends `lend`. After a failure of the other thread it calls `apply`, and throws like that. */
  returned(areApplied: boolean): void {
    if (!areApplied) this.apply();
    for (const change of this.#lent ?? []) this.#queue.delete(change);
    this.#lent = null;
  }
}
