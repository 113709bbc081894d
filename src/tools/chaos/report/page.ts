/** The page of one or several runs: a single file without scripts, which loads nothing. */
import {
  headlineOf,
  nameOfRun,
  overviewOf,
  problemsOf,
  type ReportTable,
  tablesOf,
} from './report-text.ts';
import { type ChaosReport, outageMsMin } from './run-report.ts';
import { escapedHtml } from './timeline.ts';

export interface ChaosResult {
  readonly report: ChaosReport;
  /** SVG. */
  readonly timeline: string;
}

const style = `
:root { color-scheme: light dark; --ink: #1c2430; --soft: #5d6877; --paper: #fff; --track: #eef1f5;
  --good: #1f8a70; --wait: #e3a72f; --bad: #c8322b; --fault: #5b52c9 }
@media (prefers-color-scheme: dark) { :root { --ink: #e4e8ee; --soft: #9aa5b4; --paper: #14181e;
  --track: #232a33; --good: #35b394; --bad: #f0645c } }
body { font: 15px/1.45 system-ui, sans-serif; color: var(--ink); background: var(--paper);
  max-width: 1100px; margin: 2em auto; padding: 0 1em }
h1 { font-size: 1em; color: var(--soft) } h2 { margin: 0 } section { margin: 1.5em 0 4em }
p { color: var(--soft); margin: .3em 0 } a { color: inherit }
dl { display: flex; flex-wrap: wrap; gap: .5em 3em; margin: 1.2em 0 .3em }
dt { color: var(--soft); font-size: .85em } dd { margin: 0; font-size: 1.25em }
table { border-collapse: collapse; margin: 1.4em 0; font-variant-numeric: tabular-nums }
th { color: var(--soft); font-weight: 500 } .left { text-align: left } .right { text-align: right }
th, td { padding: .2em .8em; border-bottom: 1px solid var(--track) }
pre { border-left: 4px solid var(--bad); background: var(--track); padding: .8em;
  white-space: pre-wrap }
.passed { color: var(--good) } .failed { color: var(--bad) } .inconclusive { color: var(--wait) }
text { fill: var(--soft); font-size: 12px } .label { text-anchor: end }
.middle { text-anchor: middle }
.heading { fill: var(--ink); font-weight: 600 }
.plan { fill: #fff; font-size: 11px; pointer-events: none }
.grid { stroke: var(--track) } .track { fill: var(--track) } .tick { fill: var(--soft) }
.fault { fill: var(--fault) } .answered { fill: var(--good) } .waiting { fill: var(--wait) }
.error { fill: var(--bad) } .outage { fill: var(--wait); opacity: .25 }
.legend svg { width: 11px; height: 11px; margin: 0 .4em 0 1.4em }
.legend { font-size: .85em; text-align: center }`;

const legend = Object.entries({
  fault: 'fault or operation',
  answered: 'answered',
  waiting: `a call waits for over ${outageMsMin} ms`,
  error: 'a call failed',
})
  .map(([kind, text]) => `<svg><rect class="${kind}" width="11" height="11"/></svg>${text}`)
  .join('');

export function chaosPage(results: readonly ChaosResult[]): string {
  const reports = results.map(({ report }) => report);
  const title = `themis chaos: ${reports.length > 1 ? 'all scenarios' : reports.map(nameOfRun)}`;
  return [
    '<!doctype html><html lang="en"><meta charset="utf-8">',
    '<meta name="viewport" content="width=device-width, initial-scale=1">',
    `<title>${title}</title><style>${style}</style><h1>themis chaos</h1>`,
    reports.length > 1 ? tableHtml(overviewOf(reports), true) : '',
    ...results.map(sectionOf),
    '</html>\n',
  ].join('\n');
}

function sectionOf({ report, timeline }: ChaosResult): string {
  const { verdict, summary, errors } = report;
  const name = nameOfRun(report);
  const figures = headlineOf(report).map(([term, text]) => {
    return `<div><dt>${term}</dt><dd>${escapedHtml(text)}</dd></div>`;
  });
  return [
    `<section id="${name}"><h2>${name}: <span class="${verdict}">${verdict}</span></h2>`,
    `<p>${escapedHtml(summary)}</p><dl>${figures.join('')}</dl>`,
    ...problemsOf(report).map((text) => `<pre>${escapedHtml(text)}</pre>`),
    `${timeline}<p class="legend">${legend}</p>`,
    ...tablesOf(report).map((table) => tableHtml(table, false)),
    ...errors.map(({ code, message }) => `<p>${escapedHtml(`${code}: ${message}`)}</p>`),
    '</section>',
  ].join('\n');
}

/** `isIndex`: the first cell of a row links to the section of that name. */
function tableHtml({ titles, rows }: ReportTable, isIndex: boolean): string {
  const aligns = titles.map((title) => (title.startsWith('>') ? 'right' : 'left'));
  const head = titles.map(
    (title, at) => `<th class="${aligns[at]}">${title.replace('>', '')}</th>`,
  );
  const body = rows.map((row) => {
    const cells = row.map(escapedHtml).map((text, at) => {
      const kind = titles[at] === 'verdict' ? text : aligns[at];
      return `<td class="${kind}">${isIndex && at === 0 ? `<a href="#${text}">${text}</a>` : text}</td>`;
    });
    return `<tr>${cells.join('')}</tr>`;
  });
  return `<table><tr>${head.join('')}</tr>${body.join('\n')}</table>`;
}
