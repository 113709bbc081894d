/**
 * Brings a stored collection to the definition of a program, beside the writes that releases.ts
 * allows.
 *
 * 1. The rehearsal tries the upgrade on all records. If it fails, nothing has been written.
 * 2. One commit stores the new revision and the new indexes. From then on, all writes follow them.
 * 3. One pass migrates the records and adds their entries. Each commit also saves the position.
 * 4. One commit marks the migration as finished and the indexes as ready.
 *
 * Each commit reads the definition, and each record carries its revision. So any number of
 * processes may take part or be killed, and no record is migrated twice.
 */
import { isDeepStrictEqual } from 'node:util';
import { ofCluster, readExpiry } from '../../api/database/index.ts';
import type { SignalOptions } from '../../api/level/index.ts';
import { latin1, ThemisError, warnOnce } from '../../runtime/base/index.ts';
import { unlessRejected } from '../../runtime/io/index.ts';
import { finishClears } from './clears.ts';
import {
  type ByteDatabase,
  type ByteTransaction,
  definitionChanged,
  definitionIn,
  hasIndexIn,
  lastDefinition,
  parsedDefinition,
  putDefinition,
  readDefinition,
  type StoredDefinition,
  type StoredIndex,
  shapeIn,
} from './definition.ts';
import { dropIndex, finishDrop } from './drops.ts';
import { ownField } from './field-paths.ts';
import { checkFormulas, indexedFormulas } from './formulas.ts';
import { asBuffers, type CollectionLayout, revisionOfRecord, storedNameOf } from './layout.ts';
import { isRecordFault, outcomeSlices, type RecordOutcome } from './migrations.ts';
import {
  commitStep,
  encodedPosition,
  remainingRecords,
  type ScannedRecord,
  scannedSteps,
  type TransactionStarter,
} from './passes.ts';
import { UpgradeRehearsal } from './rehearsal.ts';
import { RehearsedResults } from './rehearsed-results.ts';
import { checkSample } from './sample.ts';
import { withScannedTypes } from './stored-records.ts';
import type { IndexProgress, MigrationProgress, StandardSchema } from './types.ts';
import { planUpgrade, type UpgradePlan, type WantedDefinition } from './upgrade-plan.ts';
import { addEntries, type RecordChange, writeChanges } from './writes.ts';

export interface UpgradeOptions extends SignalOptions, WantedDefinition {
  readonly schema?: StandardSchema<unknown> | undefined;
  readonly onMigration?: ((progress: MigrationProgress) => unknown) | undefined;
  readonly onProgress?: ((progress: IndexProgress) => unknown) | undefined;
}

/** The part of a plan that needs a pass over the records. */
type PassJobs = Pick<UpgradePlan, 'migrates' | 'builds'>;

const hasJobs = ({ migrates, builds }: PassJobs): boolean => migrates || builds.length > 0;

/** A process that may only read leaves optional steps to the next writer. */
const refusals = ['THEMIS_READ_ONLY', 'THEMIS_PERMISSION_DENIED', 'THEMIS_DISK_FULL'];

export class CollectionUpgrade {
  readonly #db: ByteDatabase;
  readonly #layout: CollectionLayout;
  readonly #options: UpgradeOptions;

  constructor(db: ByteDatabase, layout: CollectionLayout, options: UpgradeOptions) {
    this.#db = db;
    this.#layout = layout;
    this.#options = { ...options, isInCluster: ofCluster in db };
  }

  /** Runs the rehearsal alone. It also checks the records that need no migration. */
  async dryRun(): Promise<void> {
    const { found, dropId } = await this.#find();
    const plan = planUpgrade(this.#layout, found, this.#options);
    if (dropId !== undefined) return;
    const checks = { ...this.#options, ofCurrent: 'schema' } as const;
    await new UpgradeRehearsal(this.#db, this.#layout, plan, checks).run();
    const indexed = found ? indexedFormulas(this.#layout, found, plan.definition) : [];
    await checkFormulas(this.#db, this.#layout, indexed, this.#options);
  }

  /** Resolves when the named indexes are ready. Writes nothing if the store is up to date. */
  async run(): Promise<readonly StoredIndex[]> {
    const named = await this.#upgrade();
    const { indexes, keepsShape } = this.#options;
    const isWhole = named.every(({ keepsEmpty }, at) => keepsEmpty === indexes[at]?.keepsEmpty);
    const isNewest = shapeIn(lastDefinition(this.#layout)).revision === this.#layout.shape.revision;
    if (isWhole || keepsShape || !isNewest) return named;
    return (await unlessRejected(this.#addEmpty(), ...refusals)) ?? named;
  }

  /** If a record fails the rehearsal, the indexes stay as 0.6.0 has built them. */
  async #addEmpty(): Promise<readonly StoredIndex[]> {
    await this.#rewrite();
    const options = { ...this.#options, addsEmpty: true };
    try {
      return await new CollectionUpgrade(this.#db, this.#layout, options).#upgrade();
    } catch (error) {
      if (!isRecordFault(error)) throw error;
      warnOnce(
        error.code,
        `Indexes go on leaving out records with an empty field. ${error.message}`,
      );
      // A record that fails only the pass has dropped its index.
      return await this.#upgrade();
    }
  }

  async #upgrade(): Promise<readonly StoredIndex[]> {
    const [db, layout, options] = [this.#db, this.#layout, this.#options];
    let { found, dropId } = await this.#find();
    let plan = planUpgrade(layout, found, options);
    const access = { db, transact: this.#transact, layout };
    if (found !== undefined) await unlessRejected(finishClears(access, options), ...refusals);
    if (found !== undefined && !options.keepsShape && !plan.addsComputed)
      await checkSample(db, layout, options);
    if (found !== undefined && !options.keepsShape) await this.#checkFormulas(found, plan);
    if (dropId !== undefined) await finishDrop(db, layout, dropId, options);
    while (found === undefined || hasJobs(plan) || plan.addsComputed) {
      const ofCurrent = plan.addsComputed ? 'computed' : undefined;
      const results = new RehearsedResults();
      const checks = { ...options, ofCurrent, results } as const;
      const obsolete = await new UpgradeRehearsal(db, layout, plan, checks).run();
      // The rehearsal of a new computed field comes first, since its errors say more.
      if (plan.addsComputed) await checkSample(db, layout, options);
      await this.#finishIndexDrops(found);
      const jobs = await this.#transact((tx) => this.#begin(tx, obsolete));
      if (hasJobs(jobs)) {
        await this.#pass(jobs, results).catch((error: unknown) => this.#abandon(jobs, error));
        await this.#transact((tx) => this.#end(tx, jobs));
      }
      // A plain get may be answered by a replica that lags.
      found = await this.#transact((tx) => readDefinition(tx, layout));
      plan = planUpgrade(layout, found, options);
    }
    await unlessRejected(this.#finishIndexDrops(found), ...refusals);
    if (found.secret === undefined || found.types === undefined)
      await unlessRejected(this.#complete(), ...refusals);
    return plan.named;
  }

  /** Stores the hashes of changed formulas that give the stored values. */
  async #checkFormulas(found: StoredDefinition, plan: UpgradePlan): Promise<void> {
    const layout = this.#layout;
    const known = shapeIn(found).formulas ?? {};
    const changed = indexedFormulas(layout, found, plan.definition).filter(
      (one) => ownField(known, one) !== layout.shape.formulas[one],
    );
    if (changed.length === 0) return;
    try {
      await checkFormulas(this.#db, layout, changed, this.#options);
    } catch (error) {
      // Without a hash the function may be unchanged, and the collection must go on opening.
      if (!isRecordFault(error) || error.hints.fields?.some((one) => one in known)) throw error;
      return warnOnce(error.code, error.message);
    }
    const hashes = Object.entries(layout.shape.formulas).filter(([one]) => changed.includes(one));
    const store = async (tx: ByteTransaction): Promise<void> => {
      const definition = await readDefinition(tx, layout);
      const shape = shapeIn(definition);
      if (shape.revision !== layout.shape.revision) return;
      const formulas = { ...shape.formulas, ...Object.fromEntries(hashes) };
      await putDefinition(tx, layout, { ...definition, shape: { ...shape, formulas } });
    };
    await unlessRejected(this.#transact(store), ...refusals);
  }

  /** Gives the definition a secret. Before a scan, it also shows that this process may write. */
  #rewrite(): Promise<void> {
    const layout = this.#layout;
    return this.#transact(async (tx) =>
      putDefinition(tx, layout, await readDefinition(tx, layout)),
    );
  }

  /** Completes the definition of an earlier release. The layout reads it after each commit. */
  async #complete(): Promise<void> {
    const layout = this.#layout;
    const read = (tx: ByteTransaction) => readDefinition(tx, layout);
    await this.#rewrite();
    const found = await this.#transact(read);
    const { migrated, oldest } = shapeIn(found);
    if (found.types !== undefined || migrated < oldest) return;
    const typed = await withScannedTypes(this.#db, layout, found, this.#options);
    await this.#transact(async (tx) => {
      // Another process that has changed the definition also completes it.
      if (isDeepStrictEqual(await read(tx), found)) await putDefinition(tx, layout, typed);
    });
    await this.#transact(read);
  }

  /** A collection that is being dropped counts as missing. */
  async #find(): Promise<{ found: StoredDefinition | undefined; dropId: string | undefined }> {
    const { signal } = this.#options;
    const bytes = await this.#db.get(this.#layout.definitionKey, { ...asBuffers, signal });
    const dropId = bytes && parsedDefinition(bytes).dropId;
    const found = bytes && dropId === undefined ? definitionIn(this.#layout, bytes) : undefined;
    return { found, dropId };
  }

  async #finishIndexDrops(found: StoredDefinition | undefined): Promise<void> {
    for (const index of found?.indexes ?? [])
      if (index.state === 'dropping') await dropIndex(this.#db, this.#layout, index, this.#options);
  }

  /** Plans again, because another process may have changed the definition during the rehearsal. */
  async #begin(tx: ByteTransaction, obsolete: readonly StoredIndex[]): Promise<PassJobs> {
    const layout = this.#layout;
    const bytes = await tx.get(layout.definitionKey, asBuffers);
    const found = bytes && definitionIn(layout, bytes);
    const plan = planUpgrade(layout, found, this.#options);
    const added = plan.builds.filter((index) => !found?.indexes.includes(index));
    // Until the last entry of a dropped index is gone, no other index can take its name.
    const dropping = found?.indexes.filter(({ state }) => state === 'dropping');
    if (added.some((index) => dropping?.some((one) => storedNameOf(one) === storedNameOf(index))))
      return { migrates: false, builds: [] };
    for (const index of added) await tx.del(layout.progressKey(index), asBuffers);
    const indexes = withState(plan.definition.indexes, obsolete, 'dropping');
    await putDefinition(tx, layout, { ...plan.definition, indexes });
    return plan;
  }

  async #pass(planned: PassJobs, results: RehearsedResults): Promise<void> {
    const [db, layout] = [this.#db, this.#layout];
    const { schema, signal, onMigration, onProgress } = this.#options;
    // A plain get may be answered by a replica that still has the position of an earlier job.
    const saved = await this.#transact((tx) => tx.getMany(this.#progressKeys(planned), asBuffers));
    let { span, records } = remainingRecords(layout, saved);
    let jobs = planned;
    for await (const step of scannedSteps(db, span, { signal })) {
      const checks = { schema, results, migrates: jobs.migrates };
      for await (const slice of outcomeSlices(layout, checks, step)) {
        const scanned = slice.map((outcome) => outcome.scanned);
        const outcomes = new Map(slice.map((outcome) => [latin1(outcome.scanned[0]), outcome]));
        records += slice.length;
        const value = encodedPosition(scanned, records);
        await commitStep(db, this.#transact, scanned, async (tx, keys, isLast) => {
          jobs = await this.#writeStep(tx, planned, keys, outcomes);
          for (const key of isLast ? this.#progressKeys(jobs) : [])
            await tx.put(key, value, asBuffers);
        });
        if (!hasJobs(jobs)) return;
      }
      if (jobs.migrates) await onMigration?.({ migration: layout.shape.revision, records });
      for (const { name } of jobs.builds) await onProgress?.({ index: name, records });
    }
  }

  #progressKeys({ migrates, builds }: PassJobs): Buffer[] {
    const layout = this.#layout;
    const ofBuilds = builds.map((index) => layout.progressKey(index));
    return migrates ? [layout.migrationKey(layout.shape.revision), ...ofBuilds] : ofBuilds;
  }

  /** The jobs that no other process has finished or abandoned. */
  #openJobs(planned: PassJobs, definition: StoredDefinition): PassJobs {
    const { revision } = this.#layout.shape;
    const stored = shapeIn(definition);
    if (stored.revision < revision)
      throw definitionChanged(this.#layout, 'was replaced; call db.collection again');
    return {
      migrates: planned.migrates && stored.migrated < revision,
      builds: planned.builds.filter((index) => hasIndexIn(definition, index, 'building')),
    };
  }

  /** The write of a migrated record adds its entries. Every other record gets only the entries. */
  async #writeStep(
    tx: ByteTransaction,
    planned: PassJobs,
    keys: readonly Buffer[],
    outcomes: ReadonlyMap<string, RecordOutcome>,
  ): Promise<PassJobs> {
    const layout = this.#layout;
    const values = await tx.getMany([...keys, layout.definitionKey], asBuffers);
    const definition = values.pop();
    const jobs = this.#openJobs(planned, definitionIn(layout, definition));
    const current: ScannedRecord[] = [];
    const rewritten: ScannedRecord[] = [];
    const ready: RecordOutcome[] = [];
    for (const [at, key] of keys.entries()) {
      const [value, outcome] = [values[at], outcomes.get(latin1(key))];
      if (value === undefined) continue;
      if (!jobs.migrates || revisionOfRecord(value) >= layout.shape.revision)
        current.push([key, value]);
      else if (outcome?.scanned[1].equals(value)) ready.push(outcome);
      else rewritten.push([key, value]);
    }
    const checks = { schema: this.#options.schema, migrates: true };
    for await (const slice of outcomeSlices(layout, checks, rewritten)) ready.push(...slice);
    const olds: Buffer[] = [];
    const changes: RecordChange[] = [];
    for (const outcome of ready) {
      if (outcome.kind === 'failed') throw outcome.error;
      if (outcome.kind === 'current') continue;
      const [key, old] = outcome.scanned;
      const { value, record } = outcome.stored;
      olds.push(old);
      changes.push({ key, value, record, expiresMs: tx[readExpiry](key) });
    }
    if (changes.length > 0)
      await writeChanges(tx, layout, changes, { isStep: true, widens: true }, [
        ...olds,
        definition,
      ]);
    if (jobs.builds.length > 0) await addEntries(tx, layout, jobs.builds, current);
    return jobs;
  }

  async #end(tx: ByteTransaction, planned: PassJobs): Promise<void> {
    const layout = this.#layout;
    const definition = await readDefinition(tx, layout);
    const jobs = this.#openJobs(planned, definition);
    if (!hasJobs(jobs)) return;
    const stored = shapeIn(definition);
    const migrated = jobs.migrates ? layout.shape.revision : stored.migrated;
    for (let number = stored.migrated + 1; number <= migrated; number++)
      await tx.del(layout.migrationKey(number), asBuffers);
    for (const index of jobs.builds) await tx.del(layout.progressKey(index), asBuffers);
    const indexes = withState(definition.indexes, jobs.builds, 'ready');
    await putDefinition(tx, layout, { ...definition, indexes, shape: { ...stored, migrated } });
  }

  /** A record was written after its rehearsal. The new indexes must not go on refusing writes. */
  async #abandon({ builds }: PassJobs, error: unknown): Promise<never> {
    if (!isRecordFault(error)) throw error;
    for (const index of builds)
      await dropIndex(this.#db, this.#layout, index, { ...this.#options, unlessReady: true });
    const advice =
      `The record was written after its rehearsal, so the upgrade of ${this.#layout.name} is ` +
      'unfinished and may limit the previous release. Correct or delete the record, and start ' +
      'this release again.';
    throw new ThemisError(error.code, `${error.message} ${advice}`, error.cause, error.hints);
  }

  readonly #transact: TransactionStarter = (work) =>
    this.#db.transaction(work, { signal: this.#options.signal });
}

function withState(
  indexes: readonly StoredIndex[],
  changed: readonly StoredIndex[],
  state: StoredIndex['state'],
): StoredIndex[] {
  return indexes.map((one) => (changed.some(({ id }) => id === one.id) ? { ...one, state } : one));
}
