import { spawnSync } from 'node:child_process';
import { expect, test } from '@jest/globals';

const promtool = (/** @type {string[]} */ ...args) =>
  spawnSync('promtool', args, { cwd: new URL('../../deploy/prometheus', import.meta.url), encoding: 'utf8' });

const hasPromtool = promtool('--version').status === 0;
if (!hasPromtool) process.stderr.write('promtool is not installed: metrics and alert rules are not checked with it\n');

(hasPromtool ? test : test.skip)('the alert rules pass their unit tests (needs promtool)', () => {
  expect(promtool('check', 'rules', 'alerts.yaml')).toMatchObject({ status: 0 });
  expect(promtool('test', 'rules', 'alerts.test.yaml')).toMatchObject({ status: 0 });
});
