/** The timeline of a run as SVG: faults by host, the rate of writes, and the calls by workload. */
import type { HostEvent } from '../rig/own-cluster.ts';
import { planText } from '../scenarios/stage.ts';
import type { CallTiming } from '../workloads/workload.ts';
import { timeText } from './report-text.ts';
import { type ChaosReport, lengthOf, outageMsMin } from './run-report.ts';

/** Fixed, so that the SVG's size does not depend on the length of the run. */
const slices = 160;
const [left, plotWidth, rightMargin] = [96, 960, 24];
const sliceWidth = plotWidth / slices;
const [rowHeight, barHeight, chartHeight, headingHeight] = [22, 16, 90, 30];
const labelWidthMin = 40;
const ticksOfHostMax = 200;

export function escapedHtml(text: string): string {
  return text.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}

/** Times count from the start of the run. */
export function timelineOf(
  report: ChaosReport,
  calls: readonly CallTiming[],
  events: readonly HostEvent[],
): string {
  const drawing = new TimelineDrawing(report.durationMs);
  const byWorkload = Map.groupBy(calls, ({ workload }) => workload);
  drawing.faults(report, events);
  drawing.writes(report, byWorkload.get('writes') ?? []);
  drawing.heading('Calls');
  for (const { name } of report.workloads) drawing.calls(name, byWorkload.get(name) ?? []);
  return drawing.finish();
}

class TimelineDrawing {
  readonly #durationMs: number;
  readonly #parts: string[] = [];
  #top = 0;

  constructor(durationMs: number) {
    this.#durationMs = durationMs;
  }

  heading(text: string): void {
    this.#top += headingHeight;
    this.#text(left, this.#top - 8, 'heading', text);
  }

  faults({ faults }: ChaosReport, events: readonly HostEvent[]): void {
    const hostsOf = ({ hosts }: { hosts: readonly string[] }) =>
      hosts.length ? hosts : ['cluster'];
    const hosts = new Set([
      ...events.map(({ host }) => host).sort(),
      ...faults.flatMap(hostsOf).sort(),
    ]);
    if (hosts.size > 0) this.heading('Faults, and lines in the logs of the nodes');
    for (const host of hosts) {
      this.#row(host);
      for (const fault of faults.filter((one) => hostsOf(one).includes(host))) {
        const [x, endX] = [this.#x(fault.startMs), this.#x(fault.endMs)];
        this.#box('fault', x, endX - x, planText(fault));
        if (endX - x < labelWidthMin) continue;
        // A nested drawing clips the label to its bar.
        const label = `<text x="5" y="12" class="plan">${escapedHtml(fault.plan)}</text>`;
        const place = `x="${x}" y="${this.#top}" width="${(endX - x).toFixed(1)}"`;
        this.#parts.push(`<svg ${place} height="${barHeight}">${label}</svg>`);
      }
      const own = events.filter((one) => one.host === host && one.atMs >= 0);
      for (const { atMs, line } of own.slice(0, ticksOfHostMax)) {
        this.#box('tick', this.#x(atMs), 2, line, this.#top + barHeight - 4, 4);
      }
      this.#top += rowHeight;
    }
  }

  writes({ outages }: ChaosReport, calls: readonly CallTiming[]): void {
    this.heading('Acknowledged writes a second');
    const answered = calls.filter(({ outcome }) => outcome === 'answered');
    const bySlice = Map.groupBy(answered, ({ endMs }) => this.#slice(endMs));
    const rateOf = (count: number) => (count * 1000 * slices) / this.#durationMs;
    const most = Math.max(1, ...[...bySlice.values()].map(({ length }) => length));
    this.#text(left - 8, this.#top + 10, 'label', rateOf(most).toFixed(0));
    this.#text(left - 8, this.#top + chartHeight, 'label', '0');
    for (const gap of outages) {
      const [x, endX] = [this.#x(gap.startMs), this.#x(gap.endMs)];
      const text = timeText(lengthOf(gap));
      this.#box('outage', x, endX - x, `no write for ${text}`, this.#top, chartHeight);
      if (endX - x > labelWidthMin)
        this.#text((x + endX) / 2, this.#top + chartHeight / 2, 'middle', text);
    }
    for (const [slice, { length }] of bySlice) {
      const height = (chartHeight * length) / most;
      const [x, y] = [left + slice * sliceWidth, this.#top + chartHeight - height];
      this.#box('answered', x, sliceWidth - 1, `${rateOf(length).toFixed(0)} a second`, y, height);
    }
    this.#top += chartHeight;
  }

  /** Each slice shows its worst call: failed, then slow, then answered. */
  calls(name: string, calls: readonly CallTiming[]): void {
    this.#row(name);
    const states = new Map<number, readonly [state: string, title: string]>();
    for (const call of calls) states.set(this.#slice(call.endMs), ['answered', '']);
    for (const call of calls.filter((one) => lengthOf(one) > outageMsMin)) {
      for (let at = this.#slice(call.startMs); at <= this.#slice(call.endMs); at++) {
        states.set(at, ['waiting', `a call took ${timeText(lengthOf(call))}`]);
      }
    }
    for (const { fault, endMs } of calls) {
      if (fault !== undefined)
        states.set(this.#slice(endMs), ['error', `${fault.code}: ${fault.text}`]);
    }
    for (const [slice, [state, title]] of states) {
      this.#box(state, left + slice * sliceWidth, sliceWidth - 1, title);
    }
    this.#top += rowHeight;
  }

  finish(): string {
    const steps = [0.1, 0.5, 1, 2, 5, 10, 30, 60, 120, 300].map((seconds) => seconds * 1000);
    const stepMs = steps.find((ms) => this.#durationMs / ms <= 14) ?? 600_000;
    const grid: string[] = [];
    for (let ms = 0; ms <= this.#durationMs; ms += stepMs) {
      grid.push(`<path class="grid" d="M${this.#x(ms)} ${headingHeight}V${this.#top + 2}"/>`);
      this.#text(this.#x(ms), this.#top + 16, 'middle', `${ms / 1000} s`);
    }
    const box = `0 0 ${left + plotWidth + rightMargin} ${this.#top + rowHeight}`;
    const parts = [...grid, ...this.#parts].join('');
    return `<svg class="timeline" viewBox="${box}" role="img" aria-label="Timeline">${parts}</svg>`;
  }

  #x(ms: number): number {
    return left + Math.round(10 * plotWidth * Math.min(1, Math.max(0, ms / this.#durationMs))) / 10;
  }

  #slice(ms: number): number {
    return Math.min(slices - 1, Math.max(0, Math.floor((slices * ms) / this.#durationMs)));
  }

  #row(name: string): void {
    this.#text(left - 8, this.#top + 12, 'label', name);
    this.#box('track', left, plotWidth, '');
  }

  #text(x: number, y: number, kind: string, text: string): void {
    this.#parts.push(`<text class="${kind}" x="${x}" y="${y}">${escapedHtml(text)}</text>`);
  }

  #box(kind: string, x: number, width: number, title: string, y = this.#top, height = barHeight) {
    const size = `width="${Math.max(2, width).toFixed(1)}" height="${height.toFixed(1)}"`;
    const tip = title === '' ? '' : `<title>${escapedHtml(title)}</title>`;
    this.#parts.push(`<rect class="${kind}" x="${x}" y="${y.toFixed(1)}" ${size}>${tip}</rect>`);
  }
}
