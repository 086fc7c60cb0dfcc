import { expect, test } from '@jest/globals';
import { usableOptions } from './options.js';

const cluster = { id: 'c', servers: [{ id: 'S1', address: '127.0.0.1:1', admin: undefined }] };
const place = { cluster, id: 'S1', dataDirectory: 'data' };

test('inherited options are read, and `tls` may be a method', () => {
  const inherited = {
    ...place,
    ca: 'pem',
    tls() {
      return this.ca;
    },
  };
  const { tls, ...others } = usableOptions(Object.create(inherited) as typeof place);
  expect([others, (tls as () => unknown)()]).toEqual([place, 'pem']);
});

test("`tls: false` means no TLS, but never overrides the cluster's tls section", () => {
  expect(usableOptions({ ...place, tls: false })).toEqual(place);
  const secured = { ...place, cluster: { ...cluster, tls: { ca: 'ca.pem' } }, tls: false as const };
  expect(() => usableOptions(secured)).toThrow('tls: is false, but the cluster has a tls section');
});

test('with TLS, a malformed `access` is kept for the check that refuses it', () => {
  expect(usableOptions({ ...place, tls: {}, access: 'public' } as never).access).toBe('public');
});
