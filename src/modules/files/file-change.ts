/**
 * The reads and writes of put, copy, rename and del. A plan yields each key that it needs, so a
 * transaction and `db.commit` run the same code.
 *
 * Every change writes the record of each content whose names it counts. So two changes of one
 * content conflict, also under snapshot isolation.
 */
import { type AnyLevel, storedKey } from '../../api/level/index.ts';
import { ThemisError } from '../../runtime/base/index.ts';
import type { PlanGet } from '../../store/writes/index.ts';
import { cborEncoding, type LevelWrite, type ModuleTransaction, writeIn } from '../common/index.ts';
import type { CheckedAttributes } from './file-arguments.ts';
import {
  type FileLevel,
  type FileStore,
  fileInfo,
  isLive,
  lostContent,
  type NameRecord,
  noUpload,
  partKey,
  uploadInfo,
  uploadKey,
} from './file-store.ts';
import type { FileInfo } from './types.ts';

/** The origin of a name's new content. */
export type FileOrigin =
  | { readonly kind: 'bytes'; readonly bytes: Buffer; readonly content: string }
  | { readonly kind: 'upload'; readonly id: string }
  | { readonly kind: 'copy' | 'rename'; readonly from: string };

export interface NameWrite extends CheckedAttributes {
  readonly name: string;
  /** Null deletes the name. */
  readonly origin: FileOrigin | null;
  /** See `expectedFile`. */
  readonly expected: string | null | undefined;
  readonly version: string;
  readonly nowMs: number;
}

type FilePlan<T> = Generator<{ readonly level: object; readonly key: string }, T, unknown>;
type FoundContent = Pick<NameRecord, 'content' | 'bytes'> & CheckedAttributes;

/** Resolves with the new file, or with the one that was deleted. */
export async function changeIn(tx: ModuleTransaction, store: FileStore, change: NameWrite) {
  const planner = new ChangePlanner(store, change);
  const plan = planner.plan();
  let step = plan.next();
  while (!step.done) {
    const { level, key } = step.value;
    step = plan.next(await tx.in(level as FileLevel<unknown>).get(key));
  }
  await writeIn(tx, planner.writes);
  return step.value;
}

/** The writes of a change in a command. */
export function plannedChange(get: PlanGet, store: FileStore, change: NameWrite) {
  const planner = new ChangePlanner(store, change);
  const plan = planner.plan();
  for (let step = plan.next(); !step.done;) {
    const stored = get(storedKey(step.value.level as AnyLevel, step.value.key));
    step = plan.next(stored && cborEncoding.decode(stored));
  }
  return planner.writes;
}

class ChangePlanner {
  readonly writes: LevelWrite[] = [];
  readonly #store: FileStore;
  readonly #change: NameWrite;
  /** By stored content, the names that it gains or loses. */
  readonly #gains = new Map<string, number>();

  constructor(store: FileStore, change: NameWrite) {
    this.#store = store;
    this.#change = change;
  }

  *plan(): FilePlan<FileInfo | undefined> {
    const { name, origin, expected, version, nowMs, contentType, metadata } = this.#change;
    const { names } = this.#store;
    const old = yield* read(names, name);
    if (expected !== undefined && expected !== (old?.version ?? null)) {
      const state = expected === null ? 'exists' : 'has changed; read it again';
      throw new ThemisError(
        'THEMIS_VERSION_CONFLICT',
        `The file ${JSON.stringify(name)} ${state}.`,
      );
    }
    const found = origin && (yield* this.#find(origin));
    const record = found && {
      content: found.content,
      bytes: found.bytes,
      contentType: contentType ?? found.contentType ?? 'application/octet-stream',
      metadata: metadata === undefined ? found.metadata : metadata,
      version,
      modifiedMs: nowMs,
    };
    if (old !== undefined) this.#gain(old.content, -1);
    yield* this.#countNames();
    const result = record ?? old;
    if (result === undefined) return undefined;
    this.writes.push({ level: names, key: name, value: record ?? undefined });
    return fileInfo(name, result);
  }

  *#find(origin: FileOrigin): FilePlan<FoundContent> {
    const { names, contents, parts } = this.#store;
    if (origin.kind === 'upload') return yield* this.#takeUpload(origin.id);
    if (origin.kind === 'bytes') {
      const { content, bytes } = origin;
      this.writes.push(
        { level: parts, key: partKey(content, 0), value: bytes },
        { level: contents, key: content, value: { names: 1, parts: [bytes.length] } },
      );
      return { content, bytes: bytes.length, contentType: undefined, metadata: undefined };
    }
    const original = yield* read(names, origin.from);
    if (original === undefined) {
      const message = `There is no file ${JSON.stringify(origin.from)} to ${origin.kind}.`;
      throw new ThemisError('THEMIS_KEY_NOT_FOUND', message);
    }
    const isMoved = origin.kind === 'rename' && origin.from !== this.#change.name;
    if (isMoved) this.writes.push({ level: names, key: origin.from });
    this.#gain(original.content, isMoved ? 0 : 1);
    return original;
  }

  *#takeUpload(id: string): FilePlan<FoundContent> {
    const { uploads, contents, parts } = this.#store;
    const upload = yield* read(uploads, uploadKey(id));
    if (!isLive(upload, this.#change.nowMs)) throw noUpload(id);
    const { bytes, isComplete } = uploadInfo(upload);
    if (!isComplete) {
      const message = `The upload ${JSON.stringify(id)} is incomplete; append the rest at offset ${bytes}.`;
      throw new ThemisError('THEMIS_UPLOAD_INCOMPLETE', message);
    }
    this.writes.push(
      { level: uploads, key: uploadKey(id) },
      { level: parts, key: partKey(upload.content, upload.parts.length) },
      { level: contents, key: upload.content, value: { names: 1, parts: upload.parts } },
    );
    return { ...upload, bytes };
  }

  #gain(content: string, names: number): void {
    this.#gains.set(content, (this.#gains.get(content) ?? 0) + names);
  }

  *#countNames(): FilePlan<void> {
    const { contents } = this.#store;
    for (const [key, gain] of this.#gains) {
      const content = yield* read(contents, key);
      // A name that has lost its content can still be deleted or replaced.
      if (content === undefined && gain < 0) continue;
      if (content === undefined) throw lostContent(this.#change.name);
      const names = content.names + gain;
      const value = names > 0 ? { ...content, names } : undefined;
      this.writes.push({ level: contents, key, value });
      if (names === 0) this.writes.push(...this.#store.partDeletes(key, content.parts.length));
    }
  }
}

function* read<V>(level: FileLevel<V>, key: string): FilePlan<V | undefined> {
  return (yield { level, key }) as V | undefined;
}
