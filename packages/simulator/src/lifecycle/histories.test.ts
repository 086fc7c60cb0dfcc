import { expect, test } from '@jest/globals';
import { Histories } from './histories.js';

test("a disk that holds only a backup's words is not taken for one of another history, unless it was restored", () => {
  const histories = new Histories();
  histories.holds('original', 'old', undefined);
  histories.backUp(['old']);
  histories.restore('restored', ['old']);
  histories.holds('restored', 'old', undefined);
  // It may have copied the word from either of the two.
  histories.holds('replacement', 'old', undefined);
  expect(histories.isPlaced('replacement')).toBe(false);
  expect(histories.isPlaced('restored')).toBe(true);

  histories.holds('original', 'new', undefined);
  histories.holds('replacement', 'new', undefined);
  expect(histories.isPlaced('replacement')).toBe(true);
  expect(histories.historyOf('replacement')).toBe(histories.historyOf('original'));
});
