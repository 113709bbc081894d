/**
 * The worker's end of a resident thread's port. The worker polls for requests between batches,
 * without an event loop tick, and answers them by number.
 */
import { channel } from 'node:diagnostics_channel';
import { type MessagePort, receiveMessageOnPort } from 'node:worker_threads';
import { contentOf, enveloped } from './envelope.ts';
import { failure, type Outcome, outcomeOf } from './outcome.ts';

export interface ThreadRequest {
  readonly id: number;
  /** The addressed part of the thread; absent for the thread as a whole. */
  readonly part?: number;
  readonly task: string;
  readonly argument: unknown;
}

export interface ThreadPort {
  /** The next request, or null when none waits. */
  receive(): ThreadRequest | null;
  answer(request: ThreadRequest, value: unknown): void;
  refuse(request: ThreadRequest, error: unknown): void;
  /** Sends an event without a request: to a part's listener, or to that of the whole thread. */
  report(event: unknown, part?: number): void;
}

function send(port: MessagePort, { id, task }: ThreadRequest, outcome: Outcome<unknown>): void {
  // Has scripts/code-cache.cjs save this thread's code: after the answer, the process may exit.
  if (task === 'open' && outcome.kind === 'ok') channel('themis:warm').publish(null);
  port.postMessage(enveloped({ id, outcome }));
}

export function createThreadPort(port: MessagePort): ThreadPort {
  return {
    receive: () => {
      const received = receiveMessageOnPort(port);
      return received === undefined ? null : contentOf(received.message);
    },
    answer: (request, value) => send(port, request, { kind: 'ok', value }),
    refuse: (request, error) => send(port, request, failure(error)),
    report: (event, part = 0) => port.postMessage(enveloped({ event, part })),
  };
}

/** Passes each request to `listener`, from the thread's event loop. */
export function onRequests(port: MessagePort, listener: (request: ThreadRequest) => void): void {
  port.on('message', (received) => listener(contentOf(received)));
}

/** Answers requests from the thread's event loop: for a thread that never blocks. */
export function answerRequests(
  port: MessagePort,
  work: (argument: unknown, part: number) => Promise<unknown>,
): void {
  onRequests(port, async (request) => {
    send(port, request, await outcomeOf(() => work(request.argument, request.part ?? 0)));
  });
}
