/** Clients in processes of their own that move money between accounts, and are killed meanwhile. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import * as assert from 'uvu/assert';
import type { ProtocolName } from '../../src/transaction/index.js';
import { type Client, inTime } from './node-processes.js';

const program = fileURLToPath(new URL('../fixtures/bank-client-child.js', import.meta.url));
const accounts = Array.from({ length: 16 }, (_, i) => `account ${i}`);
const firstAmount = 100;
const pauseMs = 50;

export class BankClients {
  readonly #endpoints: readonly string[];
  readonly #protocol: ProtocolName;
  readonly #children = new Set<ChildProcess>();
  #transfers = 0;
  /** Clients that ended by themselves. */
  #failed = 0;

  static async open(
    db: Client,
    endpoints: readonly string[],
    protocol: ProtocolName,
  ): Promise<BankClients> {
    await db.batch(accounts.map((key) => ({ type: 'put', key, value: `${firstAmount}` })));
    return new BankClients(endpoints, protocol);
  }

  private constructor(endpoints: readonly string[], protocol: ProtocolName) {
    this.#endpoints = endpoints;
    this.#protocol = protocol;
  }

  start(): void {
    const words = [program, this.#endpoints.join(), `${accounts.length}`, this.#protocol];
    const child = spawn(process.execPath, words, { stdio: ['ignore', 'pipe', 'inherit'] });
    child.stdout.on('data', (text: Buffer) => {
      this.#transfers += text.length;
    });
    child.once('exit', () => {
      if (this.#children.delete(child)) this.#failed++;
    });
    this.#children.add(child);
  }

  /** Kills the client that was started first, in whatever it does. */
  async kill(): Promise<void> {
    const [child] = this.#children;
    if (child === undefined) return;
    this.#children.delete(child);
    const ended = once(child, 'exit');
    child.kill('SIGKILL');
    await ended;
  }

  /** Resolves when so many more transfers were acknowledged. */
  async more(count: number): Promise<void> {
    const enough = this.#transfers + count;
    const made = async (): Promise<void> => {
      while (this.#transfers < enough && this.#failed === 0)
        await new Promise((resolve) => setTimeout(resolve, pauseMs));
    };
    await inTime(made(), () => `transfers go on after ${this.#transfers}`);
  }

  /** Scans show all of a transfer or nothing, while some are made and others were left half done. */
  async audit(db: Client): Promise<void> {
    for (let scans = 0; scans < 10; scans++) {
      const found = await db.iterator({ gte: 'account', lt: 'b' }).all();
      this.#check(found.map(([, amount]) => amount));
    }
  }

  async close(): Promise<void> {
    while (this.#children.size > 0) await this.kill();
  }

  /** After any kill, all transactions end by themselves and the total balance is unchanged. */
  async verify(db: Client): Promise<void> {
    await this.close();
    assert.is(this.#failed, 0, 'clients run until they are killed');
    const ended = async (): Promise<void> => {
      while ((await db.transactions.list()).length > 0) {
        await new Promise((resolve) => setTimeout(resolve, pauseMs));
      }
    };
    await inTime(ended(), () => 'all transactions end');
    this.#check(await db.transaction((tx) => tx.getMany(accounts)));
  }

  #check(amounts: readonly (string | undefined)[]): void {
    const sum = amounts.reduce((total, amount) => total + Number(amount), 0);
    assert.is(sum, accounts.length * firstAmount, `${amounts}`);
  }
}
