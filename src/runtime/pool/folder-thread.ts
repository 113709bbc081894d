/**
 * A folder of objects whose file calls run on a thread. An object takes about twenty calls in a
 * row, and on the program's event loop each would wait for a turn.
 */
import type { MessagePort } from 'node:worker_threads';
import { bufferOf } from '../base/index.ts';
import { nodeTimers, type ObjectStore, objectFolder, SystemError } from '../io/index.ts';
import { SharedThread } from './shared-thread.ts';
import { answerRequests } from './thread-port.ts';
import { workerUrls } from './worker-urls.ts';

type FolderCall = [root: string, method: keyof ObjectStore, name: string, bytes: Uint8Array];

/** Made at the first call, so that the bundle of the thread itself leaves piscina out. */
let thread: SharedThread | undefined;

/** Each call joins the thread anew, so a thread that died fails only the calls that it had. */
export function folderOnThread(root: string): ObjectStore {
  const call = <T>(method: keyof ObjectStore, name: string, bytes?: Uint8Array): Promise<T> => {
    // A message would copy all of the buffer that a view lies in.
    const sent: FolderCall = [root, method, name, new Uint8Array(bytes ?? [])];
    thread ??= new SharedThread({ name: 'archive', url: workerUrls.archive }, nodeTimers());
    const user = thread.use();
    const answer = user.run<T>(method, sent).finally(() => user.leave());
    // The cause has the system's code and message; a thread's death has none.
    return answer.catch(({ message, cause }: Error) => {
      throw Object.assign(new SystemError('EIO', method, root), { message }, cause);
    });
  };
  return {
    get: (name) => call<Uint8Array | null>('get', name).then((bytes) => bytes && bufferOf(bytes)),
    has: (name) => call('has', name),
    create: (name, bytes) => call('create', name, bytes),
    list: (folder) => call('list', folder),
    remove: (name) => call('remove', name),
  };
}

export function runFolderThread({ port }: { port: MessagePort }) {
  /** The folders that have calls under way. */
  const busy = new Map<string, { readonly objects: ObjectStore; calls: number }>();
  answerRequests(port, (taken) => {
    const [root, method, name, bytes] = taken as FolderCall;
    const folder = busy.get(root) ?? { objects: objectFolder(root), calls: 0 };
    if (folder.calls++ === 0) busy.set(root, folder);
    return folder.objects[method](name, bytes).finally(() => {
      if (--folder.calls === 0) busy.delete(root);
    });
  });
  return { kind: 'ok', value: null };
}
