/** Output of a running node: lines for people, or one JSON object a line (`--log json`). */
import type { CommandContext } from '../common/command.js';
import { PipeClosed } from '../text/terminal.js';

export interface ReportedEvent {
  /** Stable, for programs. */
  readonly event: string;
  readonly [detail: string]: unknown;
}

export type Report = (event: ReportedEvent, text: string) => Promise<void>;

export function reporter({ terminal, isJson, environment }: CommandContext): Report {
  return async (event, text) => {
    const time = new Date(environment.clock.wallMs()).toISOString();
    const line = isJson ? JSON.stringify({ time, ...event }) : `${time.slice(0, 19)}Z ${text}`;
    try {
      await terminal.write(`${line}\n`);
    } catch (error) {
      // A node outlives the program that reads its output.
      if (!(error instanceof PipeClosed)) throw error;
    }
  };
}
