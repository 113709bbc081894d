/** A plot over time with events marked. Pointer and arrow keys read single points. */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import type { ThemisEvent } from '../../../../runtime/base/index.ts';
import type { UsageHistory, UsagePoint } from '../../../../runtime/slo/index.ts';
import { el } from './elements.ts';
import { amount, moment } from './format.ts';

export interface PlotLine {
  readonly label: string;
  /** Names both a CSS class and a CSS variable. */
  readonly color: string;
  readonly value: (point: UsagePoint) => number | null;
}

interface PlotMarks {
  readonly history: UsageHistory;
  readonly events: readonly ThemisEvent[];
}

export interface PlotProps extends PlotMarks {
  readonly title: string;
  readonly unit: string;
  readonly lines: readonly PlotLine[];
}

/** The choices for the length of a history, in seconds. */
export const spans = Object.entries({ '5 min': 300, '15 min': 900, '6 h': 21_600, '7 d': 604_800 });

const height = 150;
const font = '11px Inter, system-ui, sans-serif';
const markColors = { debug: 'faint', info: 'faint', warn: 'amber', error: 'red' };
const compact = new Intl.NumberFormat('en-US', { notation: 'compact', maximumFractionDigits: 2 });

function color(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`);
}

/** A null between two points interrupts the line where the history has a gap. */
function withGaps({ points, stepSeconds }: UsageHistory): [number, UsagePoint | null][] {
  const stepMs = stepSeconds * 1000;
  return points.flatMap((point, i): [number, UsagePoint | null][] => {
    const own: [number, UsagePoint] = [point.atMs, point];
    const isAfterGap = point.atMs - (points[i - 1] ?? point).atMs > 1.5 * stepMs;
    return isAfterGap ? [[point.atMs - stepMs, null], own] : [own];
  });
}

export function Plot({ title, unit, lines, history, events }: PlotProps): VNode {
  const box = useRef<HTMLElement>(null);
  const plot = useRef<uPlot>(null);
  const marks = useRef({ events, history });
  const [index, setIndex] = useState<number | null>(null);
  const rows = withGaps(history);
  marks.current = { events, history };
  useEffect(() => {
    const target = box.current as HTMLElement;
    const options = optionsOf(lines, () => marks.current, setIndex);
    const own = new uPlot({ ...options, width: target.clientWidth }, [[]], target);
    const observer = new ResizeObserver(() => own.setSize({ width: target.clientWidth, height }));
    observer.observe(target);
    plot.current = own;
    return () => {
      observer.disconnect();
      own.destroy();
    };
  }, []);
  const theme = document.documentElement.dataset['theme'];
  useEffect(() => {
    const series = lines.map(({ value }) => rows.map(([, point]) => point && value(point)));
    plot.current?.setData([rows.map(([atMs]) => atMs), ...series]);
  }, [history, events, theme]);

  const onKeyDown = ({ key }: KeyboardEvent): void => {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[key];
    const next = rows[(index ?? rows.length) + (step ?? Number.NaN)];
    if (next) plot.current?.setCursor({ left: plot.current.valToPos(next[0], 'x'), top: 0 });
  };
  const onBlur = () => plot.current?.setCursor({ left: -1, top: -1 });
  const [atMs = 0, point = null] = rows.at(index ?? -1) ?? [];
  const near = events.filter(({ timeMs }) => Math.abs(timeMs - atMs) <= history.stepSeconds * 500);
  const legend = lines.map(({ label, color, value }) => {
    return el(`span.series.${color}`, label, ' ', el('b', amount(point && value(point))));
  });
  const more = near.length > 3 ? [`and ${near.length - 3} more`] : [];
  const texts = [moment(atMs), ...near.slice(0, 3).map(({ message }) => message), ...more];
  const label = `Plot of ${title}; the arrow keys read its points`;
  return el(
    'figure.plot',
    el('figcaption', el('h3', title, ' ', el('span', unit)), el('div.legend', legend)),
    el('div.canvas', {
      ref: box,
      tabIndex: 0,
      role: 'img',
      'aria-label': label,
      onKeyDown,
      onBlur,
    }),
    index !== null &&
      el(
        'div.readout',
        { role: 'status' },
        texts.map((text) => el('p', text)),
      ),
  );
}

function optionsOf(
  lines: readonly PlotLine[],
  marks: () => PlotMarks,
  pointed: (index: number | null) => void,
): Omit<uPlot.Options, 'width'> {
  const axis = { font, stroke: () => color('muted'), ticks: { show: false }, gap: 4 };
  const timeText = (ms: number, stepMs: number): string => {
    const text = new Date(ms).toLocaleString('sv-SE');
    return stepMs >= 86_400_000 ? text.slice(5, 10) : text.slice(11, stepMs < 60_000 ? 19 : 16);
  };
  return {
    height,
    ms: 1,
    padding: [10, 22, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, points: { show: false } },
    scales: {
      x: { range: (_, min, max) => (max ? [Math.min(min, max - 60_000), max] : [null, null]) },
      y: { range: (_, __, max) => [0, max > 0 ? max * 1.15 : 1] },
    },
    axes: [
      {
        ...axis,
        size: 22,
        space: (_, __, min, max) => (max - min < 180_000 ? 64 : 42),
        grid: { show: false },
        values: (_, times, __, ___, stepMs) => times.map((ms) => timeText(ms, stepMs)),
      },
      {
        ...axis,
        size: 38,
        space: 28,
        grid: { stroke: () => color('line'), width: 1 },
        values: (_, values) => values.map((value) => compact.format(value)),
      },
    ],
    series: [
      {},
      ...lines.map((line) => ({
        stroke: () => color(line.color),
        fill: () => `${color(line.color)}12`,
        width: 1.5,
        points: { show: false },
      })),
    ],
    hooks: {
      drawAxes: [(plot) => drawMarks(plot, marks())],
      setCursor: [(plot) => pointed(plot.cursor.idx ?? null)],
    },
  };
}

/** Shades the steps in which a shard was unavailable, and draws a pin for each event. */
function drawMarks(plot: uPlot, { events, history }: PlotMarks): void {
  const { ctx, bbox } = plot;
  const size = 4 * devicePixelRatio;
  const rank = ({ level }: ThemisEvent): number => Object.keys(markColors).indexOf(level);
  const xOf = (ms: number): number => Math.round(plot.valToPos(ms, 'x', true));
  const inside = (ms: number): number =>
    Math.min(Math.max(xOf(ms), bbox.left), bbox.left + bbox.width);
  const halfMs = history.stepSeconds * 500;
  ctx.save();
  ctx.fillStyle = `${color('red')}22`;
  for (const { atMs } of history.points.filter(({ availability }) => (availability ?? 1) < 1)) {
    const [from, to] = [inside(atMs - halfMs), inside(atMs + halfMs)];
    ctx.fillRect(from, bbox.top, to - from, bbox.height);
  }
  // Where pins would overlap, only the most severe event is drawn.
  const pins: number[] = [];
  for (const { timeMs, level } of events.toSorted((a, b) => rank(b) - rank(a))) {
    const x = xOf(timeMs);
    if (!(x >= bbox.left && x <= bbox.left + bbox.width + size)) continue;
    if (pins.some((other) => Math.abs(other - x) < 2.5 * size)) continue;
    pins.push(x);
    ctx.fillStyle = color(markColors[level]);
    ctx.globalAlpha = 0.25;
    ctx.fillRect(x, bbox.top, devicePixelRatio, bbox.height);
    ctx.globalAlpha = 1;
    ctx.fill(new Path2D(`M${x + 0.5} ${bbox.top}l${-size} ${-1.5 * size}h${2 * size}z`));
  }
  ctx.restore();
}
