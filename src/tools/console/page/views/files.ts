/** Files: the buckets, and the files of one by prefix. */
import { h, type VNode } from 'preact';
import type { ConsoleViews } from '../../model.ts';
import { addressOf, type ViewQuery } from '../parts/address.ts';
import { useView } from '../parts/api.ts';
import {
  applicationOf,
  cutNote,
  pathOf,
  rereadMs,
  Sublevels,
  searchForm,
  textField,
} from '../parts/browser-parts.ts';
import type { ViewProps } from '../parts/cluster-parts.ts';
import { el, empty, link, loaded, type Markup, panel, table } from '../parts/elements.ts';
import { byteSize, moment } from '../parts/format.ts';

const view = 'files';

export function FilesView(props: ViewProps): VNode {
  const application = applicationOf(props);
  const { bucket, prefix = '' } = props.settings;
  const content =
    bucket === undefined
      ? [h(Buckets, { application }), h(Sublevels, { ...props, view })]
      : h(BucketFiles, { query: { application, bucket, prefix } });
  return el('div.stack', pathOf(view, props, bucket), content);
}

function Buckets({ application }: { application: string }): VNode {
  const name = (bucket: string) => link(addressOf(view, { application, bucket }), bucket);
  const list = (buckets: ConsoleViews['buckets']): Markup =>
    buckets.rows.length === 0
      ? empty('No bucket here has a file.')
      : [table('Buckets', buckets.rows, [['Name', name]]), cutNote(buckets, 'themis file list')];
  return panel('Buckets', null, loaded(useView('buckets', rereadMs, { application }), list));
}

function BucketFiles({ query }: { query: ViewQuery }): VNode {
  const list = (files: ConsoleViews['files']): Markup => {
    if (files.rows.length === 0) return empty('There is no such file.');
    const rows = table('Files', files.rows, [
      ['Name', ({ name }) => name, 'wrap'],
      ['Size', ({ bytes }) => byteSize(bytes), 'number'],
      ['Type', ({ contentType }) => contentType, 'wrap'],
      ['Modified', ({ modifiedMs }) => moment(modifiedMs)],
    ]);
    return [rows, cutNote(files, 'themis file list')];
  };
  const prefix = el('div.grow', textField('Prefix', 'prefix', query));
  const search = searchForm(view, query, prefix, el('button', 'Show'));
  return panel('Files', null, search, loaded(useView('files', rereadMs, query), list));
}
