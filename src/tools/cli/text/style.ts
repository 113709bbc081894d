/** Colours of the command line, named by meaning. With colour off they leave text unchanged. */
export type Style = Readonly<Record<keyof typeof codes, (text: string) => string>>;

const escapeCharacter = String.fromCharCode(27);
const sequence = (code: number): string => `${escapeCharacter}[${code}m`;
const codes = { bold: [1, 22], good: [32, 39], warn: [33, 39], bad: [31, 39] } as const;

/** The only escape sequences that `Terminal` lets through. */
export const styleSequences: readonly string[] = Object.values(codes).flat().map(sequence);

export function createStyle(color: boolean): Style {
  const paint =
    ([on, off]: readonly [number, number]) =>
    (text: string): string =>
      color ? `${sequence(on)}${text}${sequence(off)}` : text;
  return {
    bold: paint(codes.bold),
    good: paint(codes.good),
    warn: paint(codes.warn),
    bad: paint(codes.bad),
  };
}
