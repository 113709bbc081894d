/** themis lease list and show. */

import type { LeaseStatus } from '../../../protocols/leases/index.ts';
import { ThemisError } from '../../../runtime/base/index.ts';
import type { Answer, CliContext } from '../common/command.ts';
import { queryStore } from '../common/with-store.ts';
import { renderTable } from '../text/table.ts';

const columns = ['NAME', 'HOLDER', 'TOKEN', 'EXPIRES IN', 'WAITING'];

export async function list(context: CliContext): Promise<Answer> {
  const leases = await queryStore(context, (store) => store.leases.list());
  return { value: leases, text: leases.length === 0 ? 'No lease is held.' : tableOf(leases) };
}

export async function show(context: CliContext): Promise<Answer> {
  const [name = ''] = context.words;
  const lease = await queryStore(context, (store) => store.leases.get(name));
  if (lease !== undefined) return { value: lease, text: tableOf([lease]) };
  throw new ThemisError('THEMIS_KEY_NOT_FOUND', `nobody holds the lease ${JSON.stringify(name)}`);
}

function tableOf(leases: readonly LeaseStatus[]): string {
  const rows = leases.map(({ name, holder, token, remainingMs, waiting }) => {
    const remaining = remainingMs === null ? '' : `${(remainingMs / 1000).toFixed(1)} s`;
    return [name, holder ?? '', String(token ?? ''), remaining, String(waiting)];
  });
  return renderTable(columns, rows);
}
