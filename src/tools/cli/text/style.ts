/** Colours of the command line, named by meaning. With colour off they leave text unchanged. */
import { inspect, styleText } from 'node:util';

export type Style = Readonly<Record<keyof typeof formats, (text: string) => string>>;

const formats = { bold: 'bold', good: 'green', warn: 'yellow', bad: 'red' } as const;

/** The only escape sequences that `Terminal` lets through. */
export const styleSequences: readonly string[] = Object.values(formats)
  .flatMap((format) => inspect.colors[format])
  .map((code) => `\x1b[${code}m`);

export function createStyle(color: boolean): Style {
  const paint = (meaning: keyof typeof formats) => (text: string) =>
    color ? styleText(formats[meaning], text, { validateStream: false }) : text;
  return { bold: paint('bold'), good: paint('good'), warn: paint('warn'), bad: paint('bad') };
}
