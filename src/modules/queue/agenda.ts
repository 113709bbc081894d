/** The next slots of each kind, for as long as one watch of the slots lasts. */
import { type SlotScan, SlotWindow } from './slot-window.ts';
import type { JobSlot } from './slots.ts';

export class Agenda {
  readonly ready: SlotWindow;
  readonly #scan: SlotScan;
  readonly #delays: SlotWindow;
  readonly #claims: readonly [run: SlotWindow, stop: SlotWindow];
  /** By their number in the slots, of which there are fewer than 100. */
  readonly #tiers = new Map<number, SlotWindow>();

  private constructor(scan: SlotScan) {
    this.#scan = scan;
    this.ready = new SlotWindow(['ready'], scan);
    this.#delays = new SlotWindow(['at'], scan);
    this.#claims = [new SlotWindow(['run'], scan), new SlotWindow(['stop'], scan)];
  }

  /** The caller has started the watch. */
  static async read(scan: SlotScan): Promise<Agenda> {
    const agenda = new Agenda(scan);
    const windows = [agenda.ready, agenda.#delays, ...agenda.#claims];
    await Promise.all([agenda.#findTiers(), ...windows.map((window) => window.fill(1))]);
    return agenda;
  }

  async #findTiers(): Promise<void> {
    for (let from: JobSlot = ['tier']; ;) {
      const [slot] = await this.#scan(['tier'], from, 1);
      if (slot === undefined) return;
      this.windowFor(slot);
      from = ['tier', Number(slot[1]) + 1];
    }
  }

  get firstDelayMs(): number {
    let firstMs = this.#delays.firstMs;
    for (const tier of this.#tiers.values()) firstMs = Math.min(firstMs, tier.firstMs);
    return firstMs;
  }

  get firstExpiryMs(): number {
    return Math.min(this.#claims[0].firstMs, this.#claims[1].firstMs);
  }

  windowFor(slot: JobSlot): SlotWindow | undefined {
    switch (slot[0]) {
      case 'ready':
        return this.ready;
      case 'at':
        return this.#delays;
      case 'run':
        return this.#claims[0];
      case 'stop':
        return this.#claims[1];
      case 'tier':
        return this.#tier(Number(slot[1]));
      default:
        return undefined;
    }
  }

  /** Up to `count` each of the most urgent delays, of the oldest ones, and of expired claims. */
  async takeDue(count: number, nowMs: number, expiredMs: number): Promise<JobSlot[]> {
    if (this.firstDelayMs > nowMs && this.firstExpiryMs > expiredMs) return [];
    const tiers = [...this.#tiers].sort(([a], [b]) => a - b).map(([, window]) => window);
    return [
      ...(await takeFrom(tiers, count, nowMs)),
      ...(await takeFrom([this.#delays], count, nowMs)),
      ...(await takeFrom(this.#claims, count, expiredMs)),
    ];
  }

  #tier(number: number): SlotWindow {
    return this.#tiers.getOrInsertComputed(
      number,
      () => new SlotWindow(['tier', number], this.#scan),
    );
  }
}

async function takeFrom(windows: readonly SlotWindow[], count: number, untilMs: number) {
  const slots: JobSlot[] = [];
  for (const window of windows) {
    if (slots.length === count || window.firstMs > untilMs) continue;
    slots.push(...(await window.take(count - slots.length, untilMs)));
  }
  return slots;
}
