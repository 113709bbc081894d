/**
 * frames: calls over a connection that carries frames, with any transport.
 *
 *   message       the format, and how errors travel
 *   outbox        batches outgoing messages, and interleaves long answers
 *   connection    one end: hello, framing checks, heartbeats, backpressure
 *   caller        makes calls, many at a time
 *   answerer      begins calls in their order
 *   call-table    a call as a row of codecs, from which both ends are made
 *   resources     cursors, streams and transactions that a caller has open at the other end
 *
 * Invariants: a call is answered once, or fails with the connection; a write then fails with
 * THEMIS_OUTCOME_UNKNOWN. No message of a frame is handled unless the whole frame is well formed.
 * Every queue is bounded. The layers above define the methods. May import: base, config, io, codec.
 */
export { Answerer, type CallFailure, type PendingAnswer } from './answerer.ts';
export {
  type AnswerCodec,
  type ArgumentCodecs,
  answerOf,
  done,
  type Handler,
  type Handlers,
  jsonAnswer,
  orDone,
  type ReceivedArguments,
  rawAnswer,
  type SentArguments,
  servedCalls,
  type TableCall,
  type TableHandlers,
} from './call-table.ts';
export { Caller, type CallerDeps, OpenCalls } from './caller.ts';
export { greetingOf, withGreeting } from './connection.ts';
export { freeReceived, readError, writeError } from './message.ts';
export { partsOf } from './outbox.ts';
export { RefusedCalls } from './refused-calls.ts';
export { type Resource, Resources } from './resources.ts';
