/** Encoding of three-phase messages, answers and votes. */
import { ThemisError } from '../../../runtime/base/index.ts';
import { type Codec, fields, kindsOf, listOf, varint } from '../../../runtime/codec/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type {
  CommitVerdict,
  ParticipantPosition,
  Vote,
  VotingAnswer,
  VotingMessage,
} from './voting-messages.ts';

const verdict: Codec<CommitVerdict> = {
  write: (body, value) => body.u8(value === 'commit' ? 1 : 0),
  read: (body) => (body.u8() === 1 ? 'commit' : 'abort'),
};

export const position: Codec<ParticipantPosition> = fields({
  rank: varint,
  shards: listOf(varint),
});

/** A shard's takeover waits in proportion to its rank. Logged positions are read unchecked. */
const sentPosition: Codec<ParticipantPosition> = {
  write: position.write,
  read: (body) => {
    const sent = position.read(body);
    const { length } = sent.shards;
    if (sent.rank < length && length <= limits.shardsOfClusterMax) return sent;
    const message = `A commit sent the impossible rank ${sent.rank} among ${length} shards.`;
    throw new ThemisError('THEMIS_MESSAGE_INVALID', message);
  },
};

/** A null attempt is encoded as the number 0, without a verdict. */
const attempt: Codec<Vote['attempt']> = {
  write: (body, value) => {
    body.varint(value?.number ?? 0);
    if (value !== null) verdict.write(body, value.verdict);
  },
  read: (body) => {
    const number = body.varint();
    return number === 0 ? null : { number, verdict: verdict.read(body) };
  },
};

export const vote: Codec<Vote> = fields({ elected: varint, attempt });

export const votingMessage = kindsOf<VotingMessage>(
  {
    prepare: { position: sentPosition },
    elect: { number: varint },
    attempt: { number: varint, verdict },
    finish: { verdict },
    forget: {},
  },
  0,
  unknownKind,
);

export const votingAnswer = kindsOf<VotingAnswer>(
  {
    done: {},
    agreed: { vote },
    refused: { elected: varint },
    absent: {},
    written: {},
    aborted: {},
  },
  0,
  unknownKind,
);

function unknownKind(number: number): ThemisError {
  const message = `A commit sent a message of the unknown kind ${number}; upgrade this node.`;
  return new ThemisError('THEMIS_MESSAGE_INVALID', message);
}
