// `synod simulate SYSTEM` is what users run first, so its default seeds must be clean.
import { expect, test } from '@jest/globals';
import { systems } from '@synod/lab/internal/simulate';
import { Workbench } from '../test/workbench.js';

test.each(Object.keys(systems))(
  'the default seeds of %s are clean (large)',
  async (system) => {
    const bench = await Workbench.make();
    try {
      const result = await bench.run('simulate', system);
      expect(result).toMatchObject({ code: 0, stdout: expect.stringMatching(/seeds 1 to (\d+), \1 clean/) });
    } finally {
      await bench.close();
    }
  },
  20 * 60_000,
);
