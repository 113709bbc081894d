/** Turns the arguments and flags of `themis chaos run` into runs, validating all of them first. */
import { join } from 'node:path';
import type { ProtocolName } from '../../../protocols/transaction/index.ts';
import { must, usageError } from '../../../runtime/base/index.ts';
import { systemRandom } from '../../../runtime/io/index.ts';
import {
  type ChaosSettings,
  chaosScenarios,
  type ListedScenario,
  type ThemisProgram,
  type WorkloadName,
  workloadNames,
} from '../../chaos/index.ts';
import { absolute, type CliContext } from '../common/command.ts';
import { didYouMean } from '../common/suggestion.ts';
import { kindOfFolder } from '../common/with-store.ts';

const seedsMax = 1_000_000;

/**
 * The scenarios to play; null for the cluster of `--endpoints`. A scenario on the command line wins
 * over endpoints in the environment. Throws THEMIS_USAGE.
 */
export function scenariosOf({ words, settings }: CliContext): readonly ListedScenario[] | null {
  const [name] = words;
  const isAll = settings.isOn('all');
  const isGiven = (key: string): boolean => settings.source(key) === 'flag';
  if (name !== undefined && isAll) throw usageError('name a scenario or give --all, not both');
  if (name === undefined && !isAll) {
    if (isGiven('from')) throw usageError('--from is for the scenario rolling-upgrade');
    if (settings.list('endpoints').length > 0) return null;
    throw usageError('name a scenario of themis chaos list, or give --all or --endpoints');
  }
  const foreign = ['endpoints', 'certs', 'insecure'].find(isGiven);
  if (foreign !== undefined) {
    throw usageError(
      `a scenario starts a cluster of its own; leave out the scenario, or --${foreign}`,
    );
  }
  const hasRelease = settings.text('from') !== null;
  if (isAll) return chaosScenarios.filter(({ isUpgrade }) => hasRelease || !isUpgrade);
  const scenario = chaosScenarios.find((one) => one.name === name);
  if (scenario === undefined) {
    const names = chaosScenarios.map((one) => one.name);
    throw usageError(
      `there is no scenario "${name}"${didYouMean(`${name}`, names)}; see themis chaos list`,
    );
  }
  if (scenario.isUpgrade && !hasRelease) {
    throw usageError(`${name} needs --from <folder>, an installed package of the previous release`);
  }
  if (!scenario.isUpgrade && isGiven('from'))
    throw usageError(`--from is for rolling-upgrade, not ${name}`);
  const unfit = scenario.without?.find((one) => settings.list('workloads').includes(one));
  if (unfit !== undefined) throw usageError(`the workload ${unfit} cannot run in ${name}`);
  return [scenario];
}

export function settingsOfRun(context: CliContext, usualSeconds: number): ChaosSettings {
  const { settings, environment } = context;
  // Only the flag counts: THEMIS_DIR in the environment names a store.
  const parent = settings.source('dir') === 'flag' ? settings.text('dir') : null;
  return {
    seed: settings.number('seed') ?? systemRandom().stream('seed').below(seedsMax),
    seconds: settings.number('seconds') ?? usualSeconds,
    extraSeconds: must(settings.number('extraSeconds'), 'the flag has a default'),
    workloads: workloadsOf(settings.list('workloads')),
    protocol: settings.text('protocol') as ProtocolName | null,
    parentFolder: parent === null ? environment.temporaryFolder : absolute(context, parent),
    isKept: settings.isOn('keep'),
  };
}

/** The command line of the release in `--from`. */
export function releaseOf(context: CliContext): ThemisProgram | null {
  const { settings, environment } = context;
  const folder = settings.text('from');
  if (folder === null) return null;
  const main = join(absolute(context, folder), 'dist/bundle/admin/cli/main.js');
  if (kindOfFolder(environment.fileSystem, main) === 'file') return [environment.self[0], main];
  throw usageError(
    `--from names no package of Themis, such as node_modules/themis-engine: no ${main}`,
  );
}

/** Availability is measured by `writes`, and `watch` follows the lists. */
function workloadsOf(names: readonly string[]): readonly WorkloadName[] {
  const known: readonly string[] = workloadNames;
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw usageError(`there is no workload "${unknown}"; there are ${known.join(', ')}`);
  }
  const wanted = [...names, 'writes', ...(names.includes('watch') ? ['lists'] : [])];
  return workloadNames.filter((name) => names.length === 0 || wanted.includes(name));
}
