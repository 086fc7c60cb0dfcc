// The tokens for somebody who has never heard of them. Like the first lesson, it introduces one idea at each stop.
import type { Director, Lesson } from './lesson.js';
import { read, write } from './token-lessons.js';

export const firstToken: Lesson = {
  name: 'first-token',
  title: 'How three servers keep one value',
  setup: { system: 'tokens', servers: 3, seed: 1 },
  rows: ['Tag of 101', 'Value of 101', 'Client'],
  async direct(director) {
    await writeFirstValue(director);
    await writeWithoutOne(director);
    await readAndRepair(director);
  },
};

async function writeFirstValue(director: Director): Promise<void> {
  director.show({});
  director.stop(
    'A token is one value',
    'A token is a value that clients write and read. Each of three servers keeps a copy, so that one may crash.\n\nA read must return the latest write, whichever server it asks. That needs no Paxos, because a new value simply replaces the old one.\n\nNobody has written token 101 yet.',
  );
  await director.act(write('red'));
  const [sent] = await director.sent({ type: 'write' });
  await director.letTravel();
  director.show({ rows: ['Value of 101'] });
  director.stop(
    'A write goes to all servers',
    'A client has asked S1 to write "red". S1 first asked what the others hold, which was nothing.\n\nNow it has put "red" on its own disk, as the table shows. The W, “write”, carries the value to the others.',
    sent,
  );
  await director.answered('S1', 'done');
  await director.stored('101 (1, S1)', ['S1', 'S2', 'S3']);
  director.show({ rows: ['Tag of 101', 'Value of 101'] });
  director.stop(
    'Each value has a tag',
    'All three hold "red", together with its tag (1, S1): the first value, written by S1. Each circle shows both.\n\nA tag is a version number. Every write takes a higher one, so anybody can tell which of two copies is newer.',
  );
}

async function writeWithoutOne(director: Director): Promise<void> {
  await director.calm();
  await director.act({ type: 'crash', server: 'S3' });
  await director.calm();
  await director.act(write('blue'));
  await director.answered('S1', 'done');
  director.show({ majorities: [{ label: 'the write', servers: ['S1', 'S2'] }] });
  director.stop(
    'A write needs only a majority',
    'S3 has crashed, and S1 has written "blue" with the tag (2, S1).\n\nIf a write waited for all servers, one crash would stop it. So it ends once two of the three have stored the value. They are a majority.',
  );
  await director.calm();
  await director.act({ type: 'restart', server: 'S3' });
  await director.calm();
  director.show({ majorities: [] });
  director.stop(
    'One copy is out of date',
    'S3 has restarted. It still holds "red", and does not know that it has missed a write.\n\nIf S3 answered a client from its own copy, the answer would be wrong.',
  );
}

async function readAndRepair(director: Director): Promise<void> {
  await director.act(read('S3'));
  const [value] = await director.sent({ type: 'value', to: 'S3' });
  await director.letTravel();
  const asked = value!.from;
  director.show({
    majorities: [
      { label: 'the write', servers: ['S1', 'S2'] },
      { label: 'the read', servers: [asked, 'S3'] },
    ],
  });
  director.stop(
    'A read asks a majority too',
    `A client reads at S3. So S3 has asked ${asked}, whose copy comes back in the hollow v, “value”.\n\nAny two majorities share a server, here ${asked}. So a read always meets the latest write, and knows it by the highest tag.`,
    value,
  );
  const [imposed] = await director.sent({ type: 'write', from: 'S3' });
  await director.letTravel();
  director.show({ majorities: [] });
  director.stop(
    'The read writes back',
    'The two copies differed, so S3 cannot tell whether a majority holds "blue". It makes sure, by writing "blue" to all servers before it answers.\n\nThis is the write-back, and its message is the M, “impose”. It has repaired the copy of S3 too.',
    imposed,
  );
  await director.answered('S3', 'done');
  await director.calm();
  director.stage = undefined;
  director.stop(
    'The client gets "blue"',
    'S3 has returned the latest write, although it had missed it. The table now shows whole values: a token also holds a range of numbers, and the one with the least hash. Use Act to write and read.',
  );
}
