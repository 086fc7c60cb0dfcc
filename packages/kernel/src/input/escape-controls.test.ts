import { expect, test } from '@jest/globals';
import { escapeControls } from './escape-controls.js';

test('controls and bidi overrides are escaped; tabs, line feeds and letters stay', () => {
  expect(escapeControls('\u001b\u007f\u009b\u202e\u2066\té\n')).toBe('\\u001b\\u007f\\u009b\\u202e\\u2066\té\n');
});

test('escaped JSON parses to the same value', () => {
  const text = Array.from({ length: 0x2100 }, (_, code) => `\\${String.fromCharCode(code)}`).join('');
  expect(JSON.parse(escapeControls(JSON.stringify(text)))).toBe(text);
});
