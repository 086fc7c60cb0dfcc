import { expect, test } from '@jest/globals';
import { fieldsOf } from '@synod/kernel/internal/error-fields';
import { checkServer } from './check-server.js';
import { configError } from './config-error.js';

const server = { cluster: 'app', id: 'S1', address: 'localhost:7001' };

test('an error in a configuration has its path and its problem as fields', () => {
  const path = ['servers', 2, 'id'];
  expect(fieldsOf(configError('cluster.yaml', path, 'is\nwrong'))).toEqual({ path, problem: 'is\\u000awrong' });
});

test('the field of a single server is named without a list', () => {
  expect(() => checkServer({ ...server, address: 'x' }, 'addServer', 'config')).toThrow(/^addServer: address: "x"/);
});

test('a field outside the server keeps its name', () => {
  expect(() => checkServer({ ...server, cluster: undefined }, 'options', 'config')).toThrow(/^options: cluster: /);
});
