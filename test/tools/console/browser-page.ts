/** A console in Chromium, with the checks that every view has to pass. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import axe from 'axe-core';
import { type Browser, launch, type Page } from 'puppeteer-core';
import * as assert from 'uvu/assert';
import { must } from '../../../src/runtime/base/index.ts';

export const looks = {
  light: { width: 1280, height: 860, scheme: 'light' },
  dark: { width: 1280, height: 860, scheme: 'dark' },
  phone: { width: 375, height: 740, scheme: 'light' },
} as const;

export function startChromium(): Promise<Browser> {
  const paths = (process.env['PATH'] ?? '').split(delimiter).map((one) => join(one, 'chromium'));
  return launch({
    executablePath: must(paths.find(existsSync), 'chromium is on the PATH'),
    pipe: true,
    timeout: 120_000,
    args: [
      '--disable-background-networking',
      '--disable-component-update',
      '--no-proxy-server',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
      '--disable-gpu',
      '--disable-quic',
      // Chromium has no sandbox for root.
      ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
    ],
  });
}

export class BrowserPage {
  readonly page: Page;
  readonly #screenshots: string | undefined;
  readonly problems: string[] = [];

  static async open(browser: Browser, url: string, screenshots: string | undefined) {
    const own = new BrowserPage(await browser.newPage(), screenshots);
    const { page, problems } = own;
    page.setDefaultTimeout(90_000);
    page.on('pageerror', (error) => problems.push(`${error}`));
    page.on('console', (message) => {
      // The page shows refused calls; any other error, as of the security policy, is a fault.
      const isFault = message.type() === 'error' && !message.text().startsWith('Failed to load');
      if (isFault) problems.push(message.text());
    });
    page.on('request', (request) => {
      if (!request.url().startsWith(new URL(url).origin)) problems.push(`asked ${request.url()}`);
    });
    await page.goto(url);
    await page.evaluate(axe.source);
    return own;
  }

  private constructor(page: Page, screenshots: string | undefined) {
    this.page = page;
    this.#screenshots = screenshots;
  }

  async look(name: keyof typeof looks): Promise<void> {
    const { width, height, scheme } = looks[name];
    await this.page.setViewport({ width, height });
    await this.page.emulateMediaFeatures([{ name: 'prefers-color-scheme', value: scheme }]);
    await this.until(`document.documentElement.dataset.theme === '${scheme}'`);
  }

  async until(expression: string): Promise<void> {
    // Not waitForFunction: the security policy forbids it to compile the expression.
    for (let tries = 0; !(await this.page.evaluate(expression)); tries++) {
      if (tries === 600) {
        assert.unreachable(
          `never true: ${expression}\n${await this.page.evaluate('document.body.innerText')}`,
        );
      }
      await new Promise((resolve) => setTimeout(resolve, 200));
    }
  }

  untilText(text: string, selector = 'main'): Promise<void> {
    const shown = `document.querySelector('${selector}')?.textContent`;
    return this.until(`${shown}?.includes(${JSON.stringify(text)})`);
  }

  async visit(view: string): Promise<void> {
    await this.page.evaluate(`location.hash = '${view.toLowerCase()}'`);
    await this.untilText(view, 'h1');
    await this.until(`document.querySelector('.view') && !document.querySelector('.loading')`);
  }

  /** Fills fields of the view's form, and submits it. */
  async search(fields: Readonly<Record<string, string>>): Promise<void> {
    await this.until(`!!document.querySelector('form')`);
    for (const [name, value] of Object.entries(fields)) {
      await this.page.evaluate(`void (document.forms[0].${name}.value = ${JSON.stringify(value)})`);
    }
    await this.page.click('form button');
  }

  async reload(): Promise<void> {
    await this.page.reload();
    await this.page.evaluate(axe.source);
  }

  /** Presses Tab until the control of this name has the focus, and then Enter. */
  async press(name: string): Promise<void> {
    const names = `[...document.querySelectorAll('a, button')].map((one) => one.ariaLabel ?? one.textContent)`;
    await this.until(`${names}.includes(${JSON.stringify(name)})`);
    const focused = 'document.activeElement.ariaLabel ?? document.activeElement.textContent';
    for (let tabs = 0; (await this.page.evaluate(focused)) !== name; tabs++) {
      assert.ok(tabs < 150, `the keyboard does not reach ${name}`);
      await this.page.keyboard.press('Tab');
    }
    await this.page.keyboard.press('Enter');
  }

  /** Runs axe-core, and looks for sideways scrolling and for markup that came from data. */
  async check(name: string): Promise<void> {
    const { violations } = (await this.page.evaluate('axe.run()')) as axe.AxeResults;
    for (const { id, nodes } of violations) {
      this.problems.push(`${name}: ${id}: ${nodes[0]?.html} ${nodes[0]?.failureSummary}`);
    }
    const faults = {
      'scrolls sideways': 'document.documentElement.scrollWidth > innerWidth',
      'has markup from data': `!!document.querySelector('.view img, dialog img, .jobs img')`,
      'shows a missing value': '/undefined|NaN|\\[object/.test(document.body.innerText)',
    };
    for (const [fault, expression] of Object.entries(faults)) {
      if (await this.page.evaluate(expression)) this.problems.push(`${name} ${fault}`);
    }
    if (this.#screenshots !== undefined) {
      await this.page.screenshot({ path: `${this.#screenshots}/${name}.png` });
    }
    console.log(`${name}: ${this.problems.length} problems so far`);
  }
}
