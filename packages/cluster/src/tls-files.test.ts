import { resolve } from 'node:path';
import { expect, test } from '@jest/globals';
import { readCluster } from './read-cluster.js';
import { tlsFilesOf } from './tls-files.js';
import { writeCluster } from './write-cluster.js';

const servers = 'servers: [{id: "$&:1", address: a:1}, {id: S2, address: b:1, tls: {cert: own.pem, key: /own.key}}]';
const read = (tls: string) => readCluster(`cluster: c\n${servers}\n${tls}`, { file: '/etc/synod/cluster.yaml' });

test('paths are relative to the file, {id} is the id, and a server may name its own', () => {
  const cluster = read('tls: {ca: ../ca.pem, cert: "{id}.pem", key: "{id}.key", clientCertificate: optional}');
  const ca = resolve('/etc/ca.pem');
  expect(tlsFilesOf(cluster, '$&:1')).toEqual({
    ca,
    cert: resolve('/etc/synod/$&:1.pem'),
    key: resolve('/etc/synod/$&:1.key'),
  });
  expect(tlsFilesOf(cluster, 'S2')).toEqual({ ca, cert: resolve('/etc/synod/own.pem'), key: resolve('/own.key') });
  expect(readCluster(writeCluster(cluster), { file: '/elsewhere/cluster.yaml' })).toEqual(cluster);
});

test.each([
  ['', 'servers[1].tls: needs a tls section'],
  ['tls: {cert: a, key: b}', 'tls.ca: is missing'],
  ['tls: {ca: a, cert: b}', 'tls.key: is missing'],
  ['tls: {ca: a, cert: b, key: c, clientCertificate: off}', 'tls.clientCertificate: must be required or optional'],
  ['tls: true', 'tls: is not a mapping'],
])('refuses %j', (tls, message) => {
  expect(() => read(tls)).toThrow(message);
});
