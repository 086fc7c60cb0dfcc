// Compares our protos with those of etcd 3.5, which the `etcd3` package ships. It has none for Lock and Election.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { expect, test } from '@jest/globals';
import { loadProto, type PackageDefinition } from './foreign-client.js';

interface Descriptor {
  field?: { name: string; number: number; label: string; type: string; typeName: string }[];
  value?: { name: string; number: number }[];
  enumType?: (Descriptor & { name: string })[];
}

const inRepository = (path: string) => fileURLToPath(new URL(`../../../${path}`, import.meta.url));
const ours = loadProto('etcdserverpb/rpc.proto', [inRepository('proto')]);
const theirs = loadProto(createRequire(import.meta.url).resolve('etcd3/proto/rpc.proto'));

/** The fields of a message or the values of an enum, by name. `etcd3` has changed the spelling of the values. */
function membersOf(owner: string, { field = [], value = [], enumType = [] }: Descriptor): [string, string][] {
  return [
    ...field.map(({ name, number, label, type, typeName }): [string, string] => [
      `${owner}.${name}`,
      `${number} ${label} ${type} ${typeName}`,
    ]),
    ...value.map(({ name, number }): [string, string] => [
      `${owner}.${name.replaceAll('_', '').toUpperCase()}`,
      String(number),
    ]),
    ...enumType.flatMap((nested) => membersOf(`${owner}.${nested.name}`, nested)),
  ];
}

/** The members of the types that our protos share with etcd's. */
function allMembers(definitions: PackageDefinition): Map<string, string> {
  const types = Object.keys(ours).filter((name) => 'format' in ours[name]! && name !== 'etcdserverpb.SynodBuild');
  return new Map(types.flatMap((name) => membersOf(name.split('.')[1]!, definitions[name]!.type as Descriptor)));
}

test("each field has etcd's number and type, and the manual lists those that only one side has", () => {
  const ourMembers = allMembers(ours);
  const theirMembers = allMembers(theirs);
  const names = [...new Set([...ourMembers.keys(), ...theirMembers.keys()])];
  const shared = names.filter((name) => ourMembers.has(name) && theirMembers.has(name));
  expect(shared.length).toBeGreaterThan(150);
  expect(shared.filter((name) => ourMembers.get(name) !== theirMembers.get(name))).toEqual([]);

  const manual = readFileSync(inRepository('docs/reference/etcd.md'), 'utf8');
  const section = manual.split('\n## ').find((text) => text.startsWith('Fields'))!;
  const listed = [...section.matchAll(/^\| `(\w+\.\w+)`/gm)].map(([, name]) => name);
  expect(names.filter((name) => !shared.includes(name)).sort()).toEqual(listed.sort());
});
