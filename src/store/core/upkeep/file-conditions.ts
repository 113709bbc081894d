/** The known condition of an open store's files, and the repair table's plan for it. */
import {
  allSound,
  decideRepair,
  type FileCondition,
  type PeerCondition,
  type RepairInputs,
  type RepairPlan,
  type StorePart,
} from '../../../storage/tables/index.ts';

const sources = ['snapshot', 'parity', 'log'] as const;

export class FileConditions {
  #found: RepairInputs = allSound;
  #stateWhy = '';
  /** Called after each change. */
  onChange: () => void = () => undefined;

  get plan(): RepairPlan {
    return decideRepair(this.#found);
  }

  /** Sentences for health(); none only if the plan's verdict is `healthy`. */
  get findings(): string[] {
    const { action } = this.plan;
    if (action === 'serve') return [];
    if (action !== 'protect') return [this.#stateWhy];
    const unsound = sources.filter((part) => this.#found[part] !== 'sound');
    const what = unsound.map((part) => `its ${part} is ${this.#found[part]}`).join(', and ');
    return [`The state is not protected until the next snapshot: ${what}.`];
  }

  /** `why` is the sentence for health() while the state is not sound. */
  stateIs(condition: FileCondition, why = ''): void {
    this.#stateWhy = why;
    this.#change({ state: condition });
  }

  sourceIs(part: Exclude<StorePart, 'state'>, condition: FileCondition): void {
    this.#change({ [part]: condition });
  }

  peersAre(peers: PeerCondition): void {
    this.#change({ peers });
  }

  /** A new snapshot has its own parity, and needs no earlier record of the log. */
  snapshotTaken(): void {
    this.#change({ ...allSound, state: this.#found.state });
  }

  #change(change: Partial<RepairInputs>): void {
    this.#found = { ...this.#found, ...change };
    this.onChange();
  }
}
