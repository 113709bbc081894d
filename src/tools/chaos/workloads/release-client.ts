/** The clients of an upgrade stay on the earlier release: a newer one would refuse its nodes. */
import { pathToFileURL } from 'node:url';
import { connect } from '../../../api/client/index.ts';

/** `command` is the program file of the `themis` command in another package. Default: this one. */
export async function connectOfRelease(command: string | undefined): Promise<typeof connect> {
  if (command === undefined) return connect;
  return (await import(new URL('../../index.js', pathToFileURL(command)).href)).connect;
}
