/** The steps of RepairStep at the replica that leads the shard. */
import { decodeManifest, deviceBytes, type Manifest, stripeCount } from '../../blob/index.js';
import { limits } from '../../config/index.js';
import type { Kernel } from '../../kernel/index.js';
import {
  nothingRepaired,
  type RepairPlace,
  type RepairStep,
  type RepairStepReport,
  repairStart,
} from '../../shard/index.js';
import type { BlobCatalog } from '../../store/index.js';
import type { ClusterValues } from './cluster-values.js';
import type { MendedValue } from './value-mending.js';

export interface RequestedRepairDeps {
  readonly catalog: BlobCatalog;
  readonly values: Pick<ClusterValues, 'verify'>;
  readonly kernel: Kernel;
  /** Resolves when the catalog has everything that is committed now. */
  readonly applied: () => Promise<void>;
  /** See ValueRepair. */
  readonly mend: (after: number, count: number) => Promise<readonly MendedValue[]>;
}

export class RequestedRepair {
  readonly #deps: RequestedRepairDeps;

  constructor(deps: RequestedRepairDeps) {
    this.#deps = deps;
  }

  /** Throws THEMIS_NOT_LEADER, and what ValueMending throws. */
  async step(step: RepairStep, at: RepairPlace): Promise<RepairStepReport> {
    await this.#deps.applied();
    switch (step) {
      case 'count':
        return this.#count(at);
      case 'survey':
        return reportOf(await this.#deps.mend(at.after, limits.surveyBatch), 0);
      case 'scrub':
        return this.#scrub(at);
    }
  }

  async #count({ after }: RepairPlace): Promise<RepairStepReport> {
    const page = await this.#deps.catalog.list(after, limits.surveyBatch);
    const last = page.at(-1);
    if (last === undefined) return nothingRepaired;
    const bytes = page.reduce((sum, { manifest }) => sum + deviceBytes(this.#decode(manifest)), 0);
    return { ...nothingRepaired, next: behind(last.blob), values: page.length, bytes };
  }

  /** A part of a value, so that a long one shows progress. */
  async #scrub({ after, value, stripes }: RepairPlace): Promise<RepairStepReport> {
    const { catalog, values, mend } = this.#deps;
    const [entry] = await catalog.list(after, 1);
    if (entry === undefined) return nothingRepaired;
    const manifest = this.#decode(entry.manifest);
    // The value that was begun may be deleted since.
    const first = entry.blob === value ? stripes : 0;
    const end = Math.min(first + limits.verifiedStripesMax, stripeCount(manifest));
    const bytes = await values.verify(entry.manifest, first, end);
    if (end < stripeCount(manifest)) {
      return { ...nothingRepaired, next: { after, value: entry.blob, stripes: end }, bytes };
    }
    return reportOf(await mend(after, 1), bytes);
  }

  #decode(manifest: Uint8Array): Manifest {
    return decodeManifest(this.#deps.kernel, manifest);
  }
}

function behind(after: number): RepairPlace {
  return { ...repairStart, after };
}

function reportOf(mended: readonly MendedValue[], bytes: number): RepairStepReport {
  const last = mended.at(-1);
  const failed = mended.filter(({ spare }) => spare !== null);
  return {
    next: last === undefined ? null : behind(last.manifest.blob),
    values: mended.length,
    bytes,
    repaired: mended.filter(({ made, spare }) => made > 0 && spare === null).length,
    failed: failed.length,
    why: failed.at(-1)?.failure?.message ?? null,
  };
}
