/** Output of a running node: lines for people, or one JSON object a line (`--log json`). */
import { type EventLevel, isAtLeast, type ThemisEvent } from '../../../runtime/events/index.js';
import type { CommandContext } from '../common/command.js';

export interface ReportedEvent {
  /** Stable, for programs. */
  readonly event: string;
  /** Default: `info`. */
  readonly level?: EventLevel;
  readonly [detail: string]: unknown;
}

export type Report = (event: ReportedEvent, text: string) => void;

export function reporter({ terminal, isJson, environment, settings }: CommandContext): Report {
  const least = settings.text('logLevel') as EventLevel;
  return ({ level = 'info', ...event }, text) => {
    if (!isAtLeast(level, least)) return;
    const time = new Date(environment.clock.wallMs()).toISOString();
    const line = isJson
      ? JSON.stringify({ time, level, ...event, message: event['message'] ?? text })
      : `${time.slice(0, 19)}Z ${text}`;
    terminal.log(`${line}\n`);
  };
}

const prefixes = { debug: 'debug: ', info: '', warn: 'warning: ', error: 'error: ' } as const;

export function reportEvent(report: Report, recorded: ThemisEvent): void {
  const { level, event, node, message, details } = recorded;
  report({ event, level, node, message, ...details }, prefixes[level] + message);
}
