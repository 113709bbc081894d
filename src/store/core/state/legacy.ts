/** The corruption marker of a release up to 0.3.0, which is only a sentence. */
import { type StateDamage, stateDamage } from '../../../storage/tables/index.js';

/** Its paths may contain any words, so each pattern includes what those releases wrote around them. */
export function legacyDamage(why: string): StateDamage {
  const deviceError = /: (Input\/output|I\/O) error\); |\(EIO: i\/o error, |gives an I\/O error\./;
  return stateDamage(why, {
    errno: deviceError.test(why) ? 'EIO' : undefined,
    files: why.match(/\b\d{6,}\.(ldb|sst)(?=[:,)'] |'?\)|$| (is|of|or|cannot) )/g) ?? [],
    isWrongRecord: /^The state is damaged: .* failed its check;/.test(why) || undefined,
  });
}
