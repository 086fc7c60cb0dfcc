import { describe, expect, test } from '@jest/globals';
import { checkOptions } from '../src/check-options.js';
import type { Discover } from '../src/options.js';

function checked(discover: Discover, others: object = {}): Discover {
  const options = { cluster: 'app', id: 'S1', address: 'a:1', dataDirectory: 'unused', apply() {} };
  return checkOptions({ ...options, ...others, discover }).instance!.discover;
}

describe('the option `discover`', () => {
  test.each<[Discover, Discover]>([
    ['peers:7001', 'peers:7001'],
    [' peers:7001\n', 'peers:7001'],
    ['a:1,b:2', ['a:1', 'b:2']],
    [' a:1 , http://b:2/,[::1]:3', ['a:1', 'b:2', '[::1]:3']],
    ['a:1,a:1', ['a:1']],
    [[' a:1'], ['a:1']],
  ])('reads %j as %j', (given, expected) => {
    expect(checked(given)).toEqual(expected);
  });

  test.each<[Discover, string]>([
    ['a:1,b', '"b" in "a:1,b" is not host:port'],
    ['a:1,', '"" in "a:1," is not host:port'],
    ['a:1,b:0', '"b:0" in "a:1,b:0" is not host:port'],
    [['a:1', 'b:70000'], `"b:70000" in [ 'a:1', 'b:70000' ] is not host:port`],
    ['a:1;b:2', 'must be a DNS name with a port, a list such as'],
    ['a:1,https://b:2', '"https://b:2" needs the option tls'],
  ])('names the mistake in %j', (given, problem) => {
    expect(() => checked(given)).toThrow(`discover: ${problem}`);
  });

  test('takes https with TLS', () => {
    expect(checked('https://a:1,https://b:2', { tls: () => {} })).toEqual(['a:1', 'b:2']);
  });

  test('follows an array of addresses that the program changes later', () => {
    const addresses = ['a:1'];
    expect(checked(addresses)).toBe(addresses);
  });
});
