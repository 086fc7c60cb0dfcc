// Uses of the types of 0.6.0 that no longer compile, each followed by its remedy from CHANGELOG.md.
// No type can serve both them and the program for 0.7.0, in 87e3de1f.mts. This file is only compiled.
import { openKv, type FullKv } from '@synod/kv';
import { startTestKv, type TestKv } from '@synod/kv/testing';

// A program for 0.7.0 may call `setTime` on this type, and a `TestKv` may lack that method.
const seeded = async (): Promise<TestKv> => startTestKv();
export const inferredStore: Awaited<ReturnType<typeof startTestKv>> = await seeded();
export const declaredStore: TestKv = await seeded();

// A program for 0.7.0 may read `replica` from this result, and a remote store has none.
export let inferredKv = await openKv({ dataDirectory: 'data', shared: undefined });
inferredKv = await openKv({ endpoints: 'db:2379' });
export let declaredKv: FullKv = await openKv({ dataDirectory: 'data', shared: undefined });
declaredKv = await openKv({ endpoints: 'db:2379' });
