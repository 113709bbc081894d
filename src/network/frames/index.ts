/**
 * frames: calls over a connection that carries frames, with any transport.
 *
 *   message       the format, and how errors travel
 *   outbox        batches outgoing messages; interleaves long answers
 *   connection    one end: hello, checks of form, heartbeats, backpressure
 *   caller        makes calls, many at a time
 *   answerer      begins them in their order
 *   call-table    a call as a row of codecs, which makes both ends
 *   resources     a caller's open resources at the other end, until it closes them or is gone
 *
 * Invariants: a call is answered once or fails with the connection; one that may have changed
 * something fails with THEMIS_OUTCOME_UNKNOWN then. Nothing of a frame is done unless all of it has
 * the right form. Everything that waits is bounded. The layers above define the methods. May
 * import: base, config, io, codec.
 */
export { Answerer, type CallFailure, type PendingAnswer } from './answerer.js';
export {
  type AnswerCodec,
  type ArgumentCodecs,
  answerOf,
  done,
  type Handler,
  type Handlers,
  jsonAnswer,
  orDone,
  rawAnswer,
  type SentArguments,
  servedCalls,
  type TableCall,
  type TableHandlers,
} from './call-table.js';
export { Caller, callerOver, type PeerRelease, unknownCall } from './caller.js';
export { greetingOf } from './connection.js';
export { readError, writeError } from './message.js';
export { RefusedCalls } from './refused-calls.js';
export { type Resource, Resources } from './resources.js';
