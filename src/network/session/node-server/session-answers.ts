/**
 * Counts the answers of a client's session in the node's shared resources. Reads and pages of
 * watches reserve `answers` before they are made. Output of any kind that the client leaves unread
 * counts as `unreadAnswers`, and its further reads wait. The session ends only if that row is full.
 */
import { Deferred, isThemisError, ThemisError } from '../../../runtime/base/index.ts';
import { type BodyReader, bodyReader } from '../../../runtime/codec/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type TimerHandle, type Timers, within } from '../../../runtime/io/index.ts';
import type { Answerer, Handler, PendingAnswer } from '../../frames/index.ts';
import type { ClientShare, ShareHolding } from '../../resilience/index.ts';
import type { SessionMethod } from '../calls/table.ts';
import { type AnswerBody, ReadWindow } from './read-window.ts';

export class SessionAnswers {
  readonly #answerer: () => Answerer;
  readonly #share: () => ClientShare;
  readonly #timers: Timers;
  readonly #window: ReadWindow;
  /** Runs while the port has no room. */
  #timer: TimerHandle | null = null;
  #unread: ShareHolding | null = null;
  #pause: Deferred | null = null;
  #isClosed = false;

  constructor(answerer: () => Answerer, share: () => ClientShare, timers: Timers) {
    this.#answerer = answerer;
    this.#share = share;
    this.#timers = timers;
    this.#window = new ReadWindow(timers, (answer) => answerer().whenSent(answer));
  }

  /** For a call that is safe to run twice. */
  read({ beforeKeys }: SessionMethod, body: BodyReader, handler: Handler): PendingAnswer {
    const { bytes, at, left } = body;
    const read = () => {
      if (this.#isClosed) throw new ThemisError('THEMIS_CLOSED', 'The caller is gone.');
      return handler(bodyReader().reset(bytes, at, at + left)) as Promise<AnswerBody>;
    };
    const run = () => this.#share().answers?.run({ read, bytesOf, made: this.#made }) ?? read();
    if (beforeKeys === null) return run();
    for (const argument of beforeKeys) argument.read(body);
    return body.varint() > 1 ? this.#window.run(run) : run();
  }

  /** For the page of a watch. A client that misses it reads the same commits by `changes`. */
  admits(page: Uint8Array): boolean {
    if (page.length < limits.rpcStalledBytesMin) return true;
    const memory = this.#share().takeSpare('answers', page.length);
    if (memory !== null) this.#made(page, memory);
    return memory !== null;
  }

  /** Releases the memory when the answer has left, or counts as unread. */
  readonly #made = (answer: AnswerBody, { release }: ShareHolding): void => {
    const sent = answer && this.#answerer().whenSent(answer);
    if (sent) void within(this.#timers, limits.rpcStalledMs, sent).then(release);
    else release();
  };

  /** Called when the port has no room. */
  blocked(): void {
    if (this.#timer !== null || this.#isClosed || this.#share().client === null) return;
    const { out } = this.#answerer();
    const dueBytes = out.sentBytes + out.waitingBytes;
    this.#timer = this.#timers.after(limits.rpcStalledMs, () => {
      this.#timer = null;
      this.#count(out.sentBytes < dueBytes ? out.waitingBytes : 0);
      if (!out.hasRoom || this.#unread !== null) this.blocked();
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#count(0);
  }

  #count(unreadBytes: number): void {
    const share = this.#share();
    this.#unread?.release();
    this.#unread = null;
    if (unreadBytes > limits.rpcWaitingBytesMax) this.#pause ??= new Deferred();
    else {
      this.#pause?.resolve();
      this.#pause = null;
    }
    if (share.answers !== undefined) share.answers.pause = this.#pause?.promise ?? null;
    if (unreadBytes === 0) return;
    const end = (): void => {
      const message = 'The node is short of memory, and this connection leaves its answers unread.';
      this.#answerer().close(new ThemisError('THEMIS_UNAVAILABLE', message));
    };
    try {
      this.#unread = share.take('unreadAnswers', unreadBytes);
      this.#unread.revoke = end;
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_OVERLOADED')) throw error;
      end();
    }
  }
}

function bytesOf(answer: AnswerBody): number {
  return answer?.length ?? 0;
}
