/** Commands and their answers as bytes. The index of a kind in its list is its number. */
import { malformed } from '../../../runtime/base/index.js';
import { bytes, type Codec, fields, flag, kindsOf, varint } from '../../../runtime/codec/index.js';
import type {
  CommandAnswer,
  CommandNumber,
  CommandOutcome,
  CommandSession,
  ShardCommand,
} from '../../../store/contract/index.js';
import { expiry, trailing } from './codecs.js';
import { conditions, copiedOperations, transactionName } from './commit-codecs.js';

/** A flag for the minus sign, and the absolute value. */
const integer: Codec<number> = {
  write: (body, value) => {
    flag.write(body, value < 0);
    body.varint(Math.abs(value));
  },
  read: (body) => (flag.read(body) ? 0 - body.varint() : body.varint()),
};

const unknownKind = (kind: number) => malformed(`No command or outcome has the kind ${kind}.`);

export const commandNumber = fields<CommandNumber>({
  session: varint,
  sequence: varint,
  name: transactionName,
});
export const commandSession = fields<CommandSession>({ session: varint, committed: varint });

export const command = kindsOf<ShardCommand>(
  {
    writeIf: { conditions, operations: copiedOperations, wantsVersion: flag },
    increment: { key: bytes, by: integer, expiresMs: expiry, addsExpiry: trailing(flag) },
  },
  0,
  unknownKind,
);

const outcome = kindsOf<CommandOutcome>(
  {
    written: { result: integer },
    conflict: { at: varint, version: varint },
    'not-integer': {},
    overflow: {},
    declined: {},
    closed: {},
  },
  0,
  unknownKind,
);

export const commandAnswer = fields<CommandAnswer>({ committed: varint, outcome });
