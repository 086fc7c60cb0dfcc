import { execFile } from 'node:child_process';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect } from '@jest/globals';
import { temporaryDirectory } from '../../../packages/kernel/test/temporary-directory.js';
import { systemNames } from '../src/run/script.js';
import {
  beginRun,
  breakServer,
  browserTest,
  cellShows,
  choose,
  clock,
  dropFiles,
  overflowing,
  pay,
  press,
  savedTrace,
  settled,
  sharedAddress,
  useBrowser,
} from '../test/browser.js';
import { randomRun } from '../test/random-run.js';
import { addressOf, expectSameTrace } from '../test/same-trace.js';

const open = useBrowser();
const examples = fileURLToPath(new URL('../../../examples/', import.meta.url));
const synod = fileURLToPath(new URL('../../cli/bin/synod.js', import.meta.url));
const all = '"[S1, S2, S3, S4, S5]"';

const ownRun = async (system: string, servers = 3) => beginRun(await open(), system, servers);

describe.each(systemNames)('twenty random runs of %s', (system) => {
  browserTest(
    'give the same trace in Chromium as in Node',
    async () => {
      for (let seed = 101; seed <= 120; seed++)
        await expectSameTrace(open, await randomRun(system, seed, { mayLie: seed % 4 === 0 }));
    },
    300_000,
  );
});

describe('a person', () => {
  browserTest('writes a token, and reads it at another of seven servers past a silent one', async () => {
    const page = await ownRun('Tokens', 7);
    await press(page, 'Write');
    await cellShows(page, 'S1 Client', 'partial x=4 (hash 2207634929195471568)');
    await breakServer(page, 'S7', 'Silence');
    await choose(page, 'Server of the client', 'S6');
    await press(page, 'Read');
    await cellShows(page, 'S6 Client', 'final x=15 (hash 902613196918738813)');
    await breakServer(page, 'S7', 'Unsilence');
    expect(await page.locator('.disks thead').innerText()).not.toContain('silent');
    expect(await overflowing(page)).toEqual([]);
  });

  browserTest('submits commands while servers crash, restart, pause and resume', async () => {
    const page = await ownRun('Multi-Paxos');
    await breakServer(page, 'S3', 'Crash');
    await breakServer(page, 'S2', 'Pause');
    await press(page, 'Submit');
    await settled(page);
    await cellShows(page, 'S1 Client', 'waits for the answer');
    await breakServer(page, 'S2', 'Resume');
    await cellShows(page, 'S1 Client', 'committed by block 1');
    await breakServer(page, 'S3', 'Restart');
    await cellShows(page, 'S3 Commands', 'x = 1');
  });

  browserTest('cuts and reconnects a link, and splits and heals the cluster', async () => {
    const page = await ownRun('Bank', 5);
    await press(page, 'Cut link to');
    expect(await page.locator('.link.cut').count()).toBe(1);
    await press(page, 'Reconnect to');
    await pay(page, 'S3', 'S1', '60');
    await press(page, 'Split …');
    await page.getByRole('checkbox', { name: 'S2' }).check();
    await press(page, 'Split');
    expect(await page.locator('.link.cut').count()).toBe(6);
    await pay(page, 'S1', 'S2', '150');
    await cellShows(page, 'S1 Pending', 'S1 → S2: 150');
    await press(page, 'Heal');
    await cellShows(page, 'S1 Client', 'paid after waiting for money');
    await press(page, 'Show all of S2');
    await page.getByRole('dialog').getByText('1 entry: S3 → S1: 60').waitFor();
  });

  browserTest('delays, duplicates and drops messages, which a click on either drawing describes', async () => {
    const page = await open('#lesson=1');
    await choose(page, 'Speed', '32×');
    for (const title of ['Paying needs no message', 'S1 is short']) {
      await press(page, 'Next');
      await page.getByRole('heading', { name: title }).waitFor();
    }
    await press(page, 'prepare from S1 to S3');
    expect(await page.getByLabel('Contents').innerText()).toBe('ballot (1, S1), height 1');
    await press(page, 'Delay');
    await press(page, 'Duplicate');
    await press(page, 'One message forwards');
    await page
      .getByText(
        'S2 promised ballot (1, S1), because it had promised no higher one, and sent 1 entry of its local log.',
      )
      .waitFor();
    await press(page, 'Drop');
    await press(page, 'Play');
    await settled(page);
    const trace = await savedTrace(page);
    expect(trace.match(/S3 promised ballot \(1, S1\)/g)).toHaveLength(2);
    expect(trace.match(/It was dropped on the way/g)).toHaveLength(1);
    await page.locator('.diagram .message .badge').last().click({ force: true });
    await page.getByText('appended block 1 to its chain').waitFor();
  });

  browserTest('makes a disk lie, is shown the violation, and goes back to before it', async () => {
    const page = await ownRun('Bank');
    await breakServer(page, 'S2', 'Lying disk');
    await pay(page, 'S2', 'S1', '45');
    await settled(page);
    await press(page, 'Crash');
    await page.getByRole('alert').getByText('Violation at S2').waitFor();
    await page.getByRole('button', { name: /^S2 \d+, down, violation$/ }).waitFor();
    expect(await page.locator('.invariants .broken').innerText()).toContain('Executed transfers survive');
    await press(page, 'Go back');
    await press(page, 'Honest disk');
    await press(page, 'Crash');
    expect(await page.locator('.invariants .broken').count()).toBe(0);
  });

  browserTest('uses only the keyboard, whose shortcuts rest while a field has the focus', async () => {
    const page = await open('#lesson=1');
    const focused = () => page.evaluate(() => document.activeElement!.ariaLabel ?? '');
    const tabTo = async (label: string) => {
      for (let tabs = 0; (await focused()) !== label; tabs++) {
        expect(tabs).toBeLessThan(100);
        await page.keyboard.press('Tab');
      }
    };
    for (const key of ['n', 'n', 'n', 'n']) await page.keyboard.press(key);
    await page.getByRole('heading', { name: 'S1 is short' }).waitFor();
    await tabTo('prepare from S1 to S3');
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: 'prepare from S1 to S3' }).waitFor();
    await page.keyboard.press('ArrowRight');
    await page.getByText('promised ballot (1, S1), because').waitFor();
    await page.keyboard.press('Home');
    await page.getByText('stop 1 of 7').waitFor();
    await tabTo('Amount');
    await page.keyboard.type('nhk ');
    await page.keyboard.press('Enter');
    await page.getByRole('alert').getByText('The amount must be a whole number').waitFor();
    expect([await clock(page), await page.getByLabel('Heartbeats').isChecked()]).toEqual(['0.0 ms', false]);
  });

  browserTest('sees heartbeats only after asking for them, and drags the time back', async () => {
    const page = await ownRun('Multi-Paxos');
    await press(page, 'Play');
    await settled(page);
    expect(await page.locator('.diagram [data-message]').count()).toBe(0);
    await page.getByLabel('Heartbeats').check();
    expect(await page.locator('.diagram [data-message]').count()).toBeGreaterThan(4);
    await page.getByLabel('Moment').fill('0');
    await page.getByTestId('clock').getByText('0.0 ms').waitFor();
  });

  browserTest('who wants no motion sees only the moments at which a message arrives', async () => {
    const page = await open('#lesson=2', { reducedMotion: 'reduce' });
    await choose(page, 'Speed', '8×');
    await press(page, 'Bank');
    await pay(page, 'S1', 'S2', '150');
    const times = await page.evaluate(async () => {
      const seen = new Set<string | null>();
      while (document.querySelector('[data-motion=playing]')) {
        seen.add(document.querySelector('[data-testid=clock]')!.textContent);
        await new Promise(requestAnimationFrame);
      }
      return seen.size;
    });
    await cellShows(page, 'S1 Client', 'pending');
    const messages = (await savedTrace(page)).match(/ (prepare|promise|withdraw): /g)!;
    expect(times).toBeLessThanOrEqual(messages.length + 1);
  });
});

describe('a transaction file', () => {
  interface SetResult {
    readonly set: string;
    readonly status: Record<string, string>;
    readonly map: Record<string, Record<string, number> | null>;
    readonly blocks: Record<string, number | null>;
  }

  async function resultsOfCommand(text: string): Promise<SetResult[]> {
    const cwd = temporaryDirectory();
    await writeFile(join(cwd, 'test.csv'), text);
    const { stdout } = await promisify(execFile)(process.execPath, [synod, 'run', 'test.csv', '--json'], { cwd });
    return (JSON.parse(stdout) as { sets: SetResult[] }).sets;
  }

  const withCommands = [
    `1,"(S1, S2, 150); (S3, S1, 60)","[S1, S2, S3]"`,
    'CrashServer S3',
    `2,"(S3, S1, 5); (S2, S4, 120)",${all}`,
    'RestartServer S3',
    'OpenAccount ann S4',
    `3,"(S5, ann, 40); (ann, S1, 30); (S2, S1, 200)",${all}`,
  ].join('\n');

  browserTest(
    'gives the outcomes, balances and heights that `synod run` gives',
    async () => {
      const names = (await readdir(examples)).filter((name) => name.endsWith('.csv'));
      const texts = await Promise.all(names.map((name) => readFile(join(examples, name), 'utf8')));
      expect(texts.length).toBeGreaterThan(2);
      for (const text of [...texts, withCommands]) {
        const page = await ownRun('Tokens');
        await dropFiles(page, { 'test.csv': text });
        const results = await resultsOfCommand(text);
        for (const result of results) {
          await press(page, `Play set ${result.set}`);
          await settled(page);
          // The command reports a set before the commands that follow it, and the page stands after them.
          const isAfterCommands = text === withCommands && result !== results.at(-1);
          for (const [id, status] of Object.entries(result.status)) {
            if (isAfterCommands && status === 'pending') continue;
            expect([id, await page.locator(`[data-transfer="${id}"] b`).innerText()]).toEqual([id, status]);
          }
          if (isAfterCommands) continue;
          for (const [server, balances] of Object.entries(result.map)) {
            const shown = await page.locator(`[data-cell="${server} Balances"] .chip`).allInnerTexts();
            expect(shown.sort()).toEqual(
              Object.entries(balances!)
                .map(([account, balance]) => `${account} ${balance}`)
                .sort(),
            );
            await cellShows(
              page,
              `${server} Chain`,
              result.blocks[server] === 0 ? '–' : new RegExp(`#${result.blocks[server]} [^#]+$`),
            );
          }
        }
      }
    },
    300_000,
  );

  browserTest('is refused with its line, and its text stays text', async () => {
    const page = await open('#lesson=1');
    const markup = '<img src=x onerror=alert(1)>';
    await dropFiles(page, { [`${markup}.csv`]: `1,"(S1, S2, 5)",${all}\n,"(S1, <i>S2</i>, 5)",` });
    expect(await page.getByRole('alert').innerText()).toMatch(
      /^<img src=x onerror=alert\(1\)>\.csv: .*\nline 2: .*<i>S2<\/i>/,
    );
    await page.getByText('Lesson 2, stop 1 of').waitFor();
    await dropFiles(page, { 'a.csv': '', 'b.csv': '' });
    await page.getByText('Drop one transaction file at a time.').waitFor();
    await page
      .locator('input[type=file]')
      .setInputFiles({ name: markup, mimeType: 'text/csv', buffer: Buffer.from(`1,"(S1, S2, 5)",${all}`) });
    await page.getByText(`1 set in ${markup}`).waitFor();
    expect(await page.locator('img, i').count()).toBe(0);
  });
});

describe('a slip', () => {
  browserTest('on the chosen system keeps the run, and Back returns to one that was replaced', async () => {
    const page = await ownRun('Bank');
    await pay(page, 'S1', 'S2', '7');
    await settled(page);
    await press(page, 'Bank');
    await cellShows(page, 'S1 Local log', 'S1 → S2: 7');
    await page.waitForURL((url) => Number(new URLSearchParams(url.hash.slice(1)).get('at')) > 4_000);
    const address = page.url();
    await press(page, 'Tokens');
    await page.waitForURL((url) => url.href !== address);
    await page.goBack();
    await cellShows(page, 'S1 Local log', 'S1 → S2: 7');
  });

  browserTest('of a double click or of Space does not undo a crash', async () => {
    const page = await ownRun('Bank');
    await page.getByRole('button', { name: 'Crash' }).dblclick();
    await settled(page);
    await page.keyboard.press('Space');
    await settled(page);
    expect(await page.getByRole('button', { name: 'Show all of S1' }).innerText()).toContain('down');
  });
});

browserTest('all sets of a file can be played at once', async () => {
  const page = await open();
  await dropFiles(page, { 'sets.csv': [1, 2, 3].map((set) => `${set},"(S1, S2, ${set})",${all}`).join('\n') });
  await press(page, 'Play all');
  await page.getByRole('button', { name: 'All played' }).waitFor();
  await cellShows(page, 'S1 Balances', 'S1 94');
});

describe('the address', () => {
  browserTest('follows the run without filling the history, and a reload shows the same', async () => {
    const page = await ownRun('Multi-Paxos', 5);
    const hash = await sharedAddress(page);
    await page.waitForURL((url) => url.hash === hash);
    const entries = await page.evaluate(() => history.length);
    await page.getByLabel('Command', { exact: true }).fill('</script><i>é</i>');
    await press(page, 'Submit');
    await settled(page);
    const shown = await page.locator('main').innerText();
    const seconds = Number.parseFloat(await clock(page));
    await page.waitForURL(
      (url) => Math.abs(Number(new URLSearchParams(url.hash.slice(1)).get('at')) - 1_500 - 1_000 * seconds) < 0.6,
    );
    expect(await page.evaluate(() => history.length)).toBe(entries);
    await page.reload();
    await cellShows(page, 'S5 Commands', '</script><i>é</i>');
    expect(await page.locator('main').innerText()).toBe(shown);
  });

  browserTest('is opened when it is entered into an open page, or pasted from another computer', async () => {
    const page = await open();
    await page.evaluate(() => (location.hash = '#lesson=5'));
    await page.getByText('Lesson 10, stop 1').waitFor();
    await press(page, 'Share');
    await page
      .getByLabel('Address to open')
      .fill(`file:///C:/page.html${await addressOf(await randomRun('multi-paxos', 7))}`);
    await press(page, 'Open');
    await page.getByRole('heading', { name: 'The replica’s Multi-Paxos' }).waitFor();
  });

  browserTest('gets a message if it is damaged, and the first lesson is shown', async () => {
    const address = await addressOf(await randomRun('bank', 7));
    const page = await open(address.slice(0, -20));
    await page.getByRole('alert').getByText('Its run is damaged or cut short.').waitFor();
    await page.getByText('Lesson 1, stop 1 of').waitFor();
  });
});
