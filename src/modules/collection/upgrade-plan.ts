/** Compares a program's definition of a collection with the stored one. Nothing here does I/O. */
import { randomUUID } from 'node:crypto';
import { invalid, isPointInTime } from '../../runtime/base/index.ts';
import { cborEncoding, isSameData } from '../common/index.ts';
import {
  definitionChanged,
  indexesMax,
  isSuperseded,
  newDefinition,
  type StoredDefinition,
  type StoredIndex,
  type StoredShape,
  shapeIn,
  typesAmong,
} from './definition.ts';
import { isPath } from './field-paths.ts';
import { type CollectionLayout, type Fields, type IndexShape, lacksMigration } from './layout.ts';
import type { MigrationStep } from './record-shape.ts';

export interface WantedDefinition {
  readonly indexes: readonly IndexShape[];
  /** For a command, which lacks the program's functions and so adds only indexes. */
  readonly keepsShape?: boolean;
  /** Also plans the builds that give indexes of 0.6.0 their records with an empty field. */
  readonly addsEmpty?: boolean;
  /** Programs of 0.6.0 may query the collection at the same time. */
  readonly isInCluster?: boolean;
}

export interface UpgradePlan {
  /** The definition after the first commit. */
  readonly definition: Omit<StoredDefinition, 'format'>;
  /** The indexes that the program names. */
  readonly named: readonly StoredIndex[];
  /** The named indexes that are not ready. */
  readonly builds: readonly StoredIndex[];
  /** Some records may lack a migration of the program. */
  readonly migrates: boolean;
  /** The program has further computed fields, and no migration for them. */
  readonly addsComputed: boolean;
}

/** Throws THEMIS_COLLECTION_CHANGED and THEMIS_CONFIG_INVALID. */
export function planUpgrade(
  layout: CollectionLayout,
  found: StoredDefinition | undefined,
  wanted: WantedDefinition,
): UpgradePlan {
  const stored = shapeIn(found ?? {});
  const shape = wanted.keepsShape ? stored : plannedShape(layout, found);
  const named = wanted.indexes.map((index) =>
    plannedIndex(layout, found?.indexes ?? [], index, wanted),
  );
  // A named index takes the place of the stored index with its id.
  const all = [...(found?.indexes ?? []), ...named];
  const indexes = [...new Map(all.map((index) => [index.id, index])).values()];
  const counted = indexes.filter((index) => index.state !== 'dropping' && !isSuperseded(index));
  if (new Set(counted.map(({ name }) => name)).size > indexesMax)
    throw invalid(`${layout.name} would have more than ${indexesMax} indexes; drop some.`);
  const migrates = !wanted.keepsShape && shape.migrated < layout.shape.revision;
  const base = found ?? newDefinition(layout.key);
  // A new function rewrites every record, and its results give the types. It keeps the keys.
  const types = shape.oldest > stored.oldest ? typesAmong(base, layout.key) : base.types;
  return {
    definition: { ...base, indexes, shape, types },
    named,
    builds: named.filter(({ state }) => state === 'building'),
    migrates,
    addsComputed: !migrates && shape.computed.length > stored.computed.length,
  };
}

function plannedIndex(
  layout: CollectionLayout,
  indexes: readonly StoredIndex[],
  wanted: IndexShape,
  { addsEmpty, isInCluster }: WantedDefinition,
): StoredIndex {
  const stored = indexes.find(({ name, state }) => name === wanted.name && state !== 'dropping');
  const storedName = isInCluster && wanted.keepsEmpty ? `${wanted.name}$` : undefined;
  const built = (id: string): StoredIndex => ({ ...wanted, storedName, id, state: 'building' });
  if (stored === undefined) return built(randomUUID());
  const [has, wants] = [stored, wanted].map(({ fields, unique, nulls }) =>
    JSON.stringify({ fields, unique, nulls }),
  );
  // The build only adds entries. In a cluster it makes a successor: see `storedIndex`.
  if (has === wants && addsEmpty && stored.keepsEmpty !== wanted.keepsEmpty)
    return built(isInCluster ? `${stored.id}$${randomUUID()}` : stored.id);
  if (has === wants && stored.hasPaths === wanted.hasPaths) return stored;
  // An index of format 1 follows no paths. Its entries stay right, and a build adds the others.
  if (has === wants) return { ...stored, hasPaths: true, state: 'building' };
  const advice =
    'give the new index another name, and call dropIndex when no process uses the old one';
  throw definitionChanged(layout, `has an index ${wanted.name} with ${has}; ${advice}`);
}

function plannedShape(layout: CollectionLayout, found: StoredDefinition | undefined): StoredShape {
  const { revision, removed, computed, steps } = layout.shape;
  const stored = shapeIn(found ?? {});
  for (const [number, step] of steps) {
    if (number > stored.revision) checkNewStep(number, step);
    else checkSameStep(layout, stored, number, step);
  }
  if (found === undefined) return ownShape(layout, revision);
  // The previous release may start beside an unfinished migration, to fix what has stopped it.
  if (revision < stored.oldest && revision !== stored.migrated)
    throw lacksMigration(layout, stored.oldest);
  if (stored.migrated < removed) throw lacksMigration(layout, stored.migrated + 1);
  if (revision < stored.revision) return stored;
  if (stored.migrated < revision) return ownShape(layout, stored.migrated);
  const added = Object.entries(layout.shape.formulas).filter(
    ([one]) => !stored.computed.includes(one),
  );
  const formulas = { ...stored.formulas, ...Object.fromEntries(added) };
  return { ...stored, computed: [...new Set([...stored.computed, ...computed])], formulas };
}

function ownShape({ shape }: CollectionLayout, migrated: number): StoredShape {
  const { revision, oldest, computed, formulas, steps } = shape;
  const defaults = shape.defaults.map((fields) => cborEncoding.encode(fields).toString('base64'));
  const earlier = steps.flatMap(([number, step]) =>
    number > oldest ? [] : [[number, signature(step)] as const],
  );
  const signatures = earlier.length === 0 ? undefined : Object.fromEntries(earlier);
  return { revision, oldest, migrated, computed, formulas, defaults, signatures };
}

/** Stored defaults name top-level fields, so a path would add a field with a dot. */
function checkNewStep(number: number, step: MigrationStep): void {
  const path = step.kind === 'defaults' ? Object.keys(step.defaults).find(isPath) : undefined;
  if (path === undefined) return;
  throw invalid(
    `Migration ${number} has a default for ${path}, but defaults take no paths. ` +
      'Set a nested field by a migration that is a function.',
  );
}

function checkSameStep(
  layout: CollectionLayout,
  stored: StoredShape,
  number: number,
  step: MigrationStep,
): void {
  const encoded = number > stored.oldest ? stored.defaults[number - stored.oldest - 1] : undefined;
  const defaults = encoded && (cborEncoding.decode(Buffer.from(encoded, 'base64')) as Fields);
  const has = defaults ? signature({ kind: 'defaults', defaults }) : stored.signatures?.[number];
  const advice = `keep the stored migration, and number new ones from ${stored.revision + 1}`;
  if (has !== undefined && has !== signature(step)) {
    const why = `has ${has} as migration ${number}, and this program has ${signature(step)}`;
    throw definitionChanged(layout, `${why}; ${advice}`);
  }
  if (!defaults || step.kind !== 'defaults') return;
  const field = Object.keys(defaults).find(
    (one) => !isPointInTime(defaults[one]) && !isSameData(defaults[one], step.defaults[one]),
  );
  if (field === undefined) return;
  const why = `has run migration ${number} with another default for ${field}`;
  throw definitionChanged(layout, `${why}; write the value that its records got, ${advice}`);
}

/**
 * Describes a migration by what stays the same in every start of a program. A bundler changes the
 * source of a function, and a default may be `new Date()`.
 */
function signature(step: MigrationStep): string {
  if (step.kind === 'function') return 'a function';
  return `defaults for ${JSON.stringify(Object.keys(step.defaults).sort())}`;
}
