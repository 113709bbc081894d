/** Serves the conditional writes and increments of the previous release as commands. */
import type { CommandNumber, ShardCommand, ShardService } from '../../../store/contract/index.js';
import type { EarlierAnswer, EarlierCommand } from '../calls/command-codecs.js';

export async function runEarlierCommand(
  service: ShardService,
  number: CommandNumber,
  earlier: EarlierCommand,
): Promise<EarlierAnswer> {
  const { outcome, committed } = await service.command(number, commandOf(earlier));
  switch (outcome.kind) {
    case 'written':
      return {
        committed,
        outcome: { kind: 'written', result: outcome.sums[0] ?? outcome.version },
      };
    case 'refused': {
      const { at, reason, version } = outcome;
      const isOfCounter = reason === 'not-integer' || reason === 'overflow';
      return {
        committed,
        outcome: isOfCounter ? { kind: reason } : { kind: 'conflict', at, version },
      };
    }
    default:
      return { committed, outcome: { kind: outcome.kind === 'closed' ? 'closed' : 'declined' } };
  }
}

function commandOf(earlier: EarlierCommand): ShardCommand {
  if (earlier.kind === 'increment') {
    const { key, by, expiresMs } = earlier;
    const add = { type: 'add', key, by, expiresMs, min: -Infinity, max: Infinity } as const;
    return { steps: [add], wantsVersion: false };
  }
  const checks = earlier.conditions.map((one) => ({ type: 'check', ...one }) as const);
  return { steps: [...checks, ...earlier.operations], wantsVersion: earlier.wantsVersion };
}
