import { expect, jest, test } from '@jest/globals';
import { Box, Text } from 'ink';
import { cleanup, render } from 'ink-testing-library';
import { FixedText } from './fixed-text.js';

test('Ink remembers the text of a Text, but not that of a FixedText', () => {
  // Ink keeps its measurements to itself, so watch what is put into any map.
  const set = jest.spyOn(Map.prototype, 'set');
  const app = render(
    <Box flexDirection="column">
      <Text>block 1</Text>
      <FixedText width={7} height={1}>
        block 2
      </FixedText>
    </Box>,
  );
  const keys = set.mock.calls.map(([key]) => key as unknown);
  set.mockRestore();
  expect(app.lastFrame()).toBe('block 1\nblock 2');
  cleanup();
  expect(keys).toContain('block 1');
  expect(keys).not.toContain('block 2');
});
