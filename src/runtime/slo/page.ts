/** The HTTP page /slo, of nodes and of embedded stores. */
import { isThemisError } from '../base/index.ts';
import type { HttpReply } from '../io/index.ts';
import type { SloOptions } from './questions.ts';
import type { SloReport } from './report.ts';

const type = 'application/json';

export async function sloPage(
  slo: (options: SloOptions) => Promise<SloReport>,
  query: URLSearchParams,
): Promise<HttpReply> {
  const unknown = [...query.keys()].find((name) => name !== 'windowSeconds');
  if (unknown !== undefined) {
    const error = `/slo has no parameter ${JSON.stringify(unknown)}; it takes windowSeconds.`;
    return { status: 400, type, body: JSON.stringify({ error }) };
  }
  const window = query.get('windowSeconds');
  try {
    const report = await slo({ windowSeconds: window === null ? undefined : Number(window) });
    return { status: 200, type, body: JSON.stringify(report) };
  } catch (error) {
    if (!isThemisError(error)) throw error;
    const status = error.code === 'THEMIS_CONFIG_INVALID' ? 400 : 503;
    return { status, type, body: JSON.stringify({ error: error.message }) };
  }
}
