/**
 * The commands of a transcript. A line that begins with `>` is one; what it brings about follows.
 *
 *   nodes 3 [window=1] [kept=100]              voters 1 to 3, running, nothing sent yet
 *   run 500              time passes; whatever happens settles
 *   pass 500             time passes; messages stay on their links, journals are not synced
 *   settle               syncs and delivers until nothing is left
 *   sync 1               journal of node 1 is durable
 *   deliver 1>2 [type]   everything (or everything of a type) that is on the link
 *   repeat 1>2 type      the newest message of a type on the link is on it twice
 *   late 1>2 type        messages of a type on the link come after all others
 *   drop 1>2 [type]      they are lost
 *   hold 1>2 [type]      they are kept aside; `release` puts them back
 *   propose 1 a b x*900  read 1 7        transfer 1 2
 *   add 1 4[.2]          promote 1 4     remove 1 3
 *   node 4[.2]           a node that is no member yet, with the membership that node 1 began with
 *   crash 1              start 1         unfit 1, fit 1     stall 1, unstall 1
 *   cut 1 2              cut 1>2         heal [1 2]
 *   damage 1 5..6        records 5 and 6 of the journal cannot be read; `5..` all from there
 *   damage 1 entry 4     the records that hold the entry
 *   compact 1 4          snapshot 1>3    snapshot-failed 1>3     rebase 1
 *   leader 1             runs until node 1 leads, by handing over
 *   show                 every node as it stands
 */

import type {
  GroupEffect,
  MemberName,
  Membership,
} from '../../../src/protocols/consensus/index.ts';
import { assert, must } from '../../../src/runtime/base/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import { type InFlight, ScriptedWorld, type WorldSettings } from './scripted-world.ts';
import { effectText, nodeText } from './transcript-text.ts';

/** Node 1 is the quickest to stand for election, then node 2, and so on. */
function delaysOf(node: number): RandomStream {
  return {
    u32: () => node,
    float: () => node / 256,
    below: (bound) => Math.min(bound - 1, (node - 1) * 60),
    chance: () => false,
    fill: () => undefined,
  };
}

type Command = (words: readonly string[]) => void;

export class Transcript {
  #world: ScriptedWorld | null = null;
  #membership: Membership | null = null;
  #lines: string[] = [];
  readonly #held: InFlight[] = [];
  /** Effects are not printed. */
  #quiet = false;
  readonly #commands: ReadonlyMap<string, Command>;

  constructor() {
    this.#commands = new Map<string, Command>([
      ...this.#worldCommands(),
      ...this.#linkCommands(),
      ...this.#groupCommands(),
      ...this.#diskCommands(),
    ]);
  }

  /** The lines that a command brings about. */
  run(command: string): string[] {
    const [name = '', ...words] = command.split(/\s+/);
    const known = must(this.#commands.get(name), `a command is named ${name}`);
    this.#lines = [];
    known(words);
    return this.#lines;
  }

  get world(): ScriptedWorld {
    return must(this.#world, 'a transcript begins with `nodes`');
  }

  #note(node: number, effect: GroupEffect): void {
    if (!this.#quiet) this.#lines.push(`${node}: ${effectText(effect)}`);
  }

  #worldCommands(): [string, Command][] {
    return [
      ['nodes', ([count = '3', ...settings]) => this.#begin(Number(count), settings)],
      ['node', ([name = '']) => this.#join(nameOf(name))],
      ['run', ([ms]) => this.#pass(Number(ms), true)],
      ['pass', ([ms]) => this.#pass(Number(ms), false)],
      ['settle', () => this.world.settle()],
      ['quiet', (words) => this.#quietly(words.join(' '))],
      ['show', () => this.#show()],
    ];
  }

  #linkCommands(): [string, Command][] {
    return [
      ['deliver', (words) => this.#each(words, (message) => this.world.deliver(message))],
      ['drop', (words) => this.#each(words, (message) => this.#take(message))],
      ['repeat', (words) => this.#repeat(words)],
      [
        'late',
        (words) =>
          this.#each(words, (message) => {
            this.#take(message);
            this.world.inFlight.push(message);
          }),
      ],
      [
        'hold',
        (words) =>
          this.#each(words, (message) => {
            this.#take(message);
            this.#held.push(message);
          }),
      ],
      ['release', () => void this.world.inFlight.push(...this.#held.splice(0))],
      ['cut', (words) => this.#cut(words)],
      ['heal', (words) => this.#heal(words)],
    ];
  }

  #groupCommands(): [string, Command][] {
    const at = (node: string | undefined) => Number(node);
    return [
      ['propose', ([node, ...values]) => this.world.propose(at(node), values.map(valueIn))],
      ['read', ([node, id]) => this.world.step(at(node), { type: 'read', id: Number(id) })],
      ['transfer', ([node, to]) => this.world.step(at(node), { type: 'transfer', to: Number(to) })],
      ['add', ([node, name = '']) => this.#change(node, 'addLearner', nameOf(name))],
      ['promote', ([node, name = '']) => this.#change(node, 'promote', nameOf(name))],
      ['remove', ([node, name = '']) => this.#change(node, 'remove', nameOf(name))],
      ['rebase', ([node]) => this.world.step(at(node), { type: 'rebase' })],
      ['compact', ([node, index]) => this.world.compact(at(node), Number(index))],
      ['snapshot', ([link = '']) => this.#snapshot(link, true)],
      ['snapshot-failed', ([link = '']) => this.#snapshot(link, false)],
    ];
  }

  #diskCommands(): [string, Command][] {
    return [
      ['sync', ([number]) => void this.world.sync(Number(number))],
      ['crash', ([number]) => this.world.crash(Number(number))],
      ['start', ([number]) => this.#start(Number(number))],
      ['stall', ([number]) => this.#stall(Number(number), true)],
      ['unstall', ([number]) => this.#stall(Number(number), false)],
      ['unfit', ([number]) => this.#fit(Number(number), false)],
      ['fit', ([number]) => this.#fit(Number(number), true)],
      ['damage', (words) => this.#damage(words)],
    ];
  }

  #begin(count: number, settings: readonly string[]): void {
    const names = Array.from({ length: count }, (_, i) => ({ node: i + 1, incarnation: 1 }));
    const members = names.map((name) => ({ ...name, role: 'voter' as const }));
    this.#membership = { epoch: 1, members, removed: [] };
    this.#world = new ScriptedWorld(
      (node, effect) => this.#note(node, effect),
      delaysOf,
      settingsOf(settings),
    );
    for (const name of names) this.world.add(name, this.#membership);
    for (const { node } of names) this.#start(node);
  }

  #join(name: MemberName): void {
    this.world.add(name, must(this.#membership, 'there is a group'));
    this.#start(name.node);
  }

  #start(node: number): void {
    const why = this.world.start(node);
    if (why !== null) this.#lines.push(`${node}: does not start: ${why}`);
  }

  #pass(ms: number, calm: boolean): void {
    if (calm) this.world.settle();
    this.world.pass(ms, calm);
  }

  #quietly(command: string): void {
    this.#quiet = true;
    this.run(command);
    this.#quiet = false;
    this.#lines = [];
  }

  #show(): void {
    for (const node of this.world.nodes.values()) this.#lines.push(nodeText(node));
  }

  #each([link = '', type]: readonly string[], act: (message: InFlight) => void): void {
    const [from, to] = endsOf(link);
    const found = this.world.inFlight.filter((message) => {
      const isThere = message.from.node === from && message.to === to;
      return isThere && (type === undefined || message.message.type === type);
    });
    if (found.length === 0) this.#lines.push('nothing is on the link');
    for (const message of found) act(message);
  }

  #take(message: InFlight): void {
    this.world.inFlight.splice(this.world.inFlight.indexOf(message), 1);
  }

  #repeat(words: readonly string[]): void {
    let newest: InFlight | null = null;
    this.#each(words, (message) => {
      newest = message;
    });
    if (newest !== null) this.world.inFlight.push({ ...(newest as InFlight) });
  }

  #cut(words: readonly string[]): void {
    const [a = '', b] = words;
    if (b === undefined) this.world.cut.add(a);
    else this.world.cut.add(`${a}>${b}`).add(`${b}>${a}`);
    this.world.look();
  }

  #heal([a, b]: readonly string[]): void {
    if (a === undefined) this.world.cut.clear();
    this.world.cut.delete(`${a}>${b}`);
    this.world.cut.delete(`${b}>${a}`);
    this.world.look();
  }

  #change(
    leader: string | undefined,
    type: 'addLearner' | 'promote' | 'remove',
    name: MemberName,
  ): void {
    const change =
      type === 'addLearner' ? ({ type, member: name } as const) : { type, node: name.node };
    this.world.step(Number(leader), { type: 'changeMembership', change });
  }

  #snapshot(link: string, installed: boolean): void {
    const [from, to] = endsOf(link);
    if (installed) this.world.snapshot(from, to);
    this.world.settle();
    this.world.step(from, { type: 'snapshotEnded', to, installed });
  }

  #fit(number: number, fit: boolean): void {
    this.world.node(number).fit = fit;
    this.world.look();
  }

  #stall(number: number, stalled: boolean): void {
    this.world.node(number).stalled = stalled;
  }

  #damage([number, what = '', index]: readonly string[]): void {
    const node = this.world.node(Number(number));
    assert(node.replica === null, 'a journal is damaged while its node is down');
    const isHit = what === 'entry' ? holds(Number(index)) : within(what);
    const hit = node.durable.filter(isHit).map(({ sequence }) => sequence);
    node.durable = node.durable.filter((record) => !isHit(record));
    const lastIndex = what.endsWith('..') ? null : Math.max(...hit);
    node.lost.push({ firstIndex: Math.min(...hit), lastIndex });
    this.#lines.push(`${number}: records ${hit.join(' ')} are lost`);
  }
}

type Stored = Parameters<Parameters<ScriptedWorld['nodes']['forEach']>[0]>[0]['durable'][number];

function holds(index: number): (stored: Stored) => boolean {
  return ({ record }) => {
    if (record.type !== 'accept' && record.type !== 'repair') return false;
    return record.block.firstIndex <= index && index <= record.block.lastIndex;
  };
}

function within(range: string): (stored: Stored) => boolean {
  const [first = '', last] = range.split('..');
  const end = last === '' ? Number.POSITIVE_INFINITY : Number(last ?? first);
  return ({ sequence }) => sequence >= Number(first) && sequence <= end;
}

/** `x*1000` is a thousand times x. */
function valueIn(word: string): string {
  const [text = '', count] = word.split('*');
  return count === undefined ? word : text.repeat(Number(count));
}

function endsOf(link: string): [number, number] {
  const [from, to] = link.split('>').map(Number);
  return [must(from, 'a link'), must(to, 'a link')];
}

function nameOf(text: string): MemberName {
  const [node, incarnation] = text.split('.').map(Number);
  return { node: must(node, 'a node'), incarnation: incarnation ?? 1 };
}

function settingsOf(words: readonly string[]): WorldSettings {
  const values = new Map(words.map((word) => word.split('=') as [string, string]));
  const window = values.get('window');
  const kept = values.get('kept');
  return {
    ...(window === undefined ? {} : { windowBlocks: Number(window) }),
    ...(kept === undefined ? {} : { keptBytes: Number(kept) }),
  };
}
