/** The workloads of a run, in the order of its report. */
export const workloadNames = [
  'writes',
  'registers',
  'lists',
  'bank',
  'watch',
  'sagas',
  'leases',
  'commits',
  'expiry',
  'snapshots',
  'overwrites',
  'shapes',
  'collections',
  'queue',
  'skew',
  'scans',
  'pages',
  'counters',
  'meters',
] as const;

export type WorkloadName = (typeof workloadNames)[number];
