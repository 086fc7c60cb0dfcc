import { expect, test } from '@jest/globals';
import { playLesson } from '../../test/patched.js';
import { randomRun } from '../../test/random-run.js';
import { systemNames } from '../run/script.js';
import { definitionOfRow, messageDefinitions, phrasesOf, terms } from './definitions.js';
import { course } from './lessons.js';

const oneSentence = expect.stringMatching(/^[A-Z][^.]+\.$/);

test('the phrases of each stop add up to its text, and each term is one sentence that some lesson needs', async () => {
  const recorded = await Promise.all(course.map(playLesson));
  const texts = recorded.flatMap(({ moments }) => moments.map(({ text }) => text));
  for (const text of texts)
    expect(
      phrasesOf(text)
        .map((phrase) => phrase.text)
        .join(''),
    ).toBe(text);
  const used = new Set(texts.flatMap(phrasesOf).map(({ definition }) => definition));
  expect(terms.filter(({ definition }) => !used.has(definition)).map(({ name }) => name)).toEqual([]);
  for (const { definition } of terms) expect(definition).toEqual(oneSentence);
});

test('only the first occurrence of a term is marked, and a longer term wins over a word in it', () => {
  const marked = phrasesOf('One round trip ends a round, and each round has two Ballots.').filter(
    ({ definition }) => definition,
  );
  expect(marked.map(({ text }) => text)).toEqual(['round trip', 'round', 'Ballots']);
});

test.each(systemNames)('each row and each type of message of %s has a definition', async (system) => {
  const { recording } = await randomRun(system, 1);
  for (const row of [...Object.keys(recording.frames[0]!.servers[0]!.disk.fields), 'Next timer', 'Client'])
    expect([row, definitionOfRow(row)]).toEqual([row, oneSentence]);
  for (const type of new Set(recording.messages.map((message) => message.name)))
    expect([type, messageDefinitions[type]]).toEqual([type, oneSentence]);
});
