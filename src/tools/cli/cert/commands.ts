/** The commands `themis cert ...` as data. */

import { roles } from '../../../network/security/index.ts';
import type { CliCommand } from '../common/command.ts';
import { command } from '../common/define-command.ts';
import { exitCodes } from '../common/exit-codes.ts';
import type { Flag } from '../common/flag.ts';
import { certsFlag } from '../common/shared-flags.ts';

const daysFlag: Flag = {
  key: 'days',
  kind: 'number',
  min: 1,
  max: 397,
  default: 30,
  description: 'how long certificates are valid',
};

const hostsFlag: Flag = {
  key: 'hosts',
  kind: 'text',
  placeholder: 'name,address',
  default: 'localhost,127.0.0.1,::1',
  description: 'hosts of nodes, for tools that compare them; a renewal keeps the former ones',
};

const clusterFlag: Flag = {
  key: 'cluster',
  kind: 'text',
  placeholder: 'name',
  description: 'the cluster that certificates are for',
  default: 'themis',
};

const overwriteFlag: Flag = {
  key: 'overwrite',
  kind: 'switch',
  description: 'replace files that exist',
};

const init = command('cert init', async () => (await import('./issue.ts')).init, {
  summary: 'make a CA and certificates for a cluster to develop with',
  about:
    'Makes a certificate authority, a certificate for nodes 1 to 9, and one for a client with ' +
    'all roles, in one folder that "themis node --certs" takes as it is. Whoever has ca.key can ' +
    'issue certificates: move it away before others can read the folder.',
  flags: [certsFlag, clusterFlag, hostsFlag, daysFlag, overwriteFlag],
  examples: [
    { line: 'themis cert init', what: 'everything in ./certs' },
    { line: 'themis cert init --certs /etc/themis/certs --cluster shop', what: 'elsewhere' },
  ],
});

const issue = command('cert issue', async () => (await import('./issue.ts')).issue, {
  summary: 'issue a certificate for nodes or a client',
  about:
    'Issues a certificate with the CA of --certs (ca.crt and ca.key, of any key type) and writes ' +
    'it with its key to --out. The CAs and revocations of --certs are added to those that --out ' +
    'has, and "identities" is copied if --out has none. Running nodes and clients take up ' +
    'replaced files within seconds, without a restart.',
  arguments: [
    { name: 'kind', description: 'node or client', choices: ['node', 'client'] },
    { name: 'name', description: 'of the client; or the numbers of nodes, such as 4 or 1-9' },
  ],
  flags: [
    certsFlag,
    {
      key: 'out',
      kind: 'text',
      placeholder: 'folder',
      description: 'where the files go',
      defaultText: 'the folder of --certs',
    },
    {
      key: 'roles',
      kind: 'text',
      placeholder: roles.join(','),
      default: 'read',
      description: 'what a client may do',
    },
    {
      key: 'sublevel',
      kind: 'text',
      isRepeatable: true,
      placeholder: 'name[=roles]',
      description: 'confine the roles to this sublevel; several: shop=read+write,catalog=read',
      defaultText: 'all keys',
    },
    {
      key: 'passphraseFile',
      kind: 'text',
      placeholder: 'file',
      description: 'holds the passphrase of an encrypted ca.key',
    },
    clusterFlag,
    hostsFlag,
    daysFlag,
    overwriteFlag,
  ],
  examples: [
    { line: 'themis cert issue client web --roles read,write --out ./web', what: 'a client' },
    {
      line: 'themis cert issue client shop --roles read,write --sublevel shop --out ./shop',
      what: 'for one sublevel',
    },
    { line: 'themis cert issue node 4 --out ./node-4', what: 'one node alone' },
    { line: 'themis cert issue node 1-9 --overwrite', what: 'before the old one expires' },
  ],
});

const revoke = command('cert revoke', async () => (await import('./revoke.ts')).run, {
  summary: 'refuse a certificate from now on',
  about:
    'Adds the serial number of a certificate to the file "revoked" in --certs. Nodes that use ' +
    'this folder end its connections within seconds, and for a CA those of all its certificates. ' +
    'Nodes with a folder of their own need a copy of the file.',
  arguments: [{ name: 'certificate', description: 'its file, or its serial number' }],
  flags: [certsFlag],
  examples: [
    { line: 'themis cert revoke ./web/client.crt', what: 'by its file' },
    { line: 'themis cert revoke 5D0CA1F29C', what: 'by its serial number' },
  ],
});

const show = command('cert show', async () => (await import('./show.ts')).run, {
  summary: 'check the certificates of a folder',
  about:
    'Checks the folder as a node and a client do when they start, and shows who its certificates ' +
    'name, their roles, and when they expire. Exits with code 3 when one of them cannot be used.',
  flags: [certsFlag],
  examples: [
    { line: 'themis cert show', what: 'the folder ./certs' },
    { line: 'themis cert show --certs /etc/themis/certs -o json', what: 'for programs' },
  ],
  exits: [exitCodes.unhealthy],
});

export const certCommands: readonly CliCommand[] = [init, issue, revoke, show];
