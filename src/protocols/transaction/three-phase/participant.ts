/** A shard's transitions in three-phase commit. It answers once its new state is durable. */
import { unreachable } from '../../../runtime/base/index.ts';
import {
  coordinatorNumber,
  type VotingAnswer,
  type VotingMessage,
  type VotingState,
} from '../common/voting-messages.ts';

export interface VoterStep {
  readonly state: VotingState;
  readonly answer: VotingAnswer;
}

export const absent: VotingState = { kind: 'absent' };
const done: VotingAnswer = { kind: 'done' };

export function step(state: VotingState, message: VotingMessage): VoterStep {
  switch (message.kind) {
    case 'prepare': {
      if (state.kind === 'prepared' && state.vote.elected === coordinatorNumber) {
        return { state, answer: done };
      }
      if (state.kind !== 'locked') return keep(state);
      const vote = { elected: coordinatorNumber, attempt: null };
      return { state: { kind: 'prepared', vote }, answer: done };
    }
    case 'elect': {
      // Without its lock the shard refuses to prepare: so the transaction never commits.
      if (state.kind !== 'prepared') return keep(state.kind === 'locked' ? absent : state);
      const { vote } = state;
      if (message.number <= vote.elected) return keep(state);
      const agreed = { kind: 'prepared', vote: { ...vote, elected: message.number } } as const;
      return { state: agreed, answer: { kind: 'agreed', vote } };
    }
    case 'attempt': {
      if (state.kind !== 'prepared' || message.number < state.vote.elected) return keep(state);
      const { number, verdict } = message;
      if (state.vote.attempt?.number === number) return { state, answer: done };
      const vote = { elected: number, attempt: { number, verdict } };
      return { state: { kind: 'prepared', vote }, answer: done };
    }
    case 'finish': {
      if (state.kind === 'absent' || state.kind === 'written') return { state, answer: done };
      const isWritten = message.verdict === 'commit' && state.kind === 'prepared';
      return { state: isWritten ? { kind: 'written' } : absent, answer: done };
    }
    case 'forget':
      return { state: state.kind === 'written' ? absent : state, answer: done };
    default:
      return unreachable(message);
  }
}

/** Leaves the state unchanged and reports it instead of applying the message. */
function keep(state: VotingState): VoterStep {
  if (state.kind === 'prepared') {
    return { state, answer: { kind: 'refused', elected: state.vote.elected } };
  }
  return { state, answer: { kind: state.kind === 'written' ? 'written' : 'absent' } };
}
