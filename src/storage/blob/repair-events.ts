/** Records a period in which large values lack fragments: its start, first failure and end. */
import type { ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { EventRecorder } from '../../runtime/events/index.js';
import { quotedKey } from './lost-value.js';

export class RepairEvents {
  readonly #events: EventRecorder | undefined;
  readonly #shard: string;
  /** Null while every value is whole. */
  #period: { repaired: number; hasFailed: boolean; readonly named: Set<number> } | null = null;

  constructor(events: EventRecorder | undefined, shard: string) {
    this.#events = events;
    this.#shard = shard;
  }

  incomplete(): void {
    if (this.#period !== null) return;
    this.#period = { repaired: 0, hasFailed: false, named: new Set() };
    const message = `Large values of shard ${this.#shard} lack fragments; their repair begins.`;
    this.#events?.record('warn', 'repair started', message, { shard: Number(this.#shard) });
  }

  unreadable(blob: number, key: Uint8Array): void {
    const named = this.#period?.named;
    if (named === undefined || named.has(blob) || named.size >= limits.lostKeysNamedMax) return;
    named.add(blob);
    const message = `The value of the key ${quotedKey(key)} cannot be read now: too many of its fragments are damaged or out of reach.`;
    this.#events?.record('error', 'value unreadable', message, { shard: Number(this.#shard) });
  }

  repaired(): void {
    if (this.#period !== null) this.#period.repaired += 1;
  }

  failed({ code, message }: ThemisError): void {
    if (this.#period === null || this.#period.hasFailed) return;
    this.#period.hasFailed = true;
    const level = code === 'THEMIS_BLOB_LOST' ? 'error' : 'warn';
    const text = `A repair in shard ${this.#shard} failed, and is retried: ${message}`;
    this.#events?.record(level, 'repair failed', text, { shard: Number(this.#shard), code });
  }

  whole(): void {
    if (this.#period === null) return;
    const { repaired } = this.#period;
    this.#period = null;
    const message = `All large values of shard ${this.#shard} are whole; ${repaired} repaired.`;
    this.#events?.record('info', 'repair ended', message, { shard: Number(this.#shard), repaired });
  }
}
