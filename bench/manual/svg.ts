/** The parts that the charts share. They have no background, and suit both white and black. */
export const colors = { text: '#757e8a', subject: '#2f81f7', peer: '#8b949e' };

export function svgOf(width: number, height: number, parts: readonly string[]): string {
  const size = `width="${width}" height="${height}" viewBox="0 0 ${width} ${height}"`;
  const font = `font-family="Helvetica, Arial, sans-serif" font-size="12" fill="${colors.text}"`;
  return `<svg xmlns="http://www.w3.org/2000/svg" ${size} ${font}>\n${parts.join('\n')}\n</svg>\n`;
}

export function text(x: number, y: number, words: string, style = ''): string {
  return `<text x="${x}" y="${y}"${style && ` ${style}`}>${words}</text>`;
}
