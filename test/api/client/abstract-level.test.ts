/** abstract-level's compliance suite on clients of three nodes. */
// long: the whole suite of abstract-level a second time
import { RemoteThemis } from '../../../src/api/database/index.ts';
import { clusterOptions, newDisk } from '../../worlds/embedded.ts';
import { type ServedCluster, serveCluster } from '../../worlds/served-cluster.ts';
import { runLevelSuite } from '../database/level-suite.ts';

interface Place {
  readonly cluster: Promise<ServedCluster>;
  /** The database that uses it. */
  db: RemoteThemis | null;
}

/** Founding a cluster takes much longer than a test: those of closed databases are used again. */
const places: Place[] = [];

function freePlace(): Place {
  const free = places.find(({ db }) => db?.status === 'closed');
  if (free !== undefined) return free;
  const place = { cluster: serveCluster(newDisk(), clusterOptions()), db: null };
  places.push(place);
  return place;
}

runLevelSuite((folder, options) => {
  const place = freePlace();
  let isNew = true;
  place.db = new RemoteThemis(folder, options, async () => {
    const client = await (await place.cluster).connect();
    // A new database is empty; one that is opened again is not.
    if (isNew) await client.clear({}, Number.POSITIVE_INFINITY);
    isNew = false;
    return client;
  });
  return place.db;
});
