import { expect, test } from '@jest/globals';
import { Box, Text } from 'ink';
import { cleanup, render } from 'ink-testing-library';
import { FixedText } from './fixed-text.js';

test('a FixedText takes the room that it is given, whatever Ink would measure, and does not wrap', () => {
  const app = render(
    <Box>
      <FixedText width={9} height={1}>
        block 1
      </FixedText>
      <Text>|</Text>
      <FixedText width={3} height={1}>
        block 2
      </FixedText>
    </Box>,
  );
  const frame = app.lastFrame();
  cleanup();
  expect(frame).toBe('block 1  |block 2');
});
