import type { Action } from '../run/script.js';
import type { Lesson } from './lesson.js';

export function write(name: string): Action {
  return { type: 'write', server: 'S1', token: '101', name, low: '1', mid: '5', high: '25' };
}

export function read(server: string): Action {
  return { type: 'read', server, token: '101' };
}

export const silentNode: Lesson = {
  name: 'silent-node',
  title: 'A silent node does not stop a read',
  setup: { system: 'tokens', servers: 3, seed: 1 },
  rows: ['Tag of 101', 'Value of 101', 'Client'],
  async direct(director) {
    director.stop(
      'Three copies, and no leader',
      'Each server stores token 101 with a tag, which orders its values. A value is a name and a range, with the number in it that has the least hash. Only S1 writes it. Reads and writes each need a majority, which is two.',
    );
    await director.act(write('abc'));
    const answer = await director.handled({ type: 'value', to: 'S1', says: 'began to write' });
    director.stop(
      'The first write asks first',
      'S1 has only just started, so it has asked a majority two things: whether the token was dropped, and what its newest tag is. A new value needs a higher tag. Later writes skip both round trips.',
      answer,
    );
    const ack = await director.ended({ type: 'ack', says: 'ended the write' });
    director.stop(
      'A write ends at a majority',
      'S1 has sent its value to all servers, with the tag (1, S1). One acknowledgement and its own disk are a majority, so the write has ended.',
      ack,
    );
    await director.calm();
    await director.act({ type: 'silence', server: 'S3' }, read('S2'));
    const swallowed = await director.ended({ type: 'value', from: 'S3', says: 'silent' });
    director.stop(
      'S3 falls silent',
      'S2 wants to read. It needs one answer besides its own, and has asked S3. S3 still receives, but sends nothing, not even an error.',
      swallowed,
    );
    const [second] = await director.sent({ type: 'read', from: 'S2', to: 'S1' });
    await director.letTravel();
    director.stop(
      'S2 asks another server',
      'S2 cannot tell a silent server from a slow one, and does not need to. After a short wait, it also asks S1.',
      second,
    );
    const value = await director.ended({ type: 'value', from: 'S1', says: 'ended the read' });
    await director.answered('S2', 'done');
    director.stop(
      'Any majority will do',
      'S1 and S2 are a majority, and every majority includes a server that has the latest write. The read returns "abc", and adds the least hash of the whole range. S3 is still silent.',
      value,
    );
  },
};

export const imposingRead: Lesson = {
  name: 'imposing-read',
  title: 'A read imposes what it has found',
  setup: { system: 'tokens', servers: 5, seed: 1 },
  rows: ['Tag of 101', 'Client'],
  async direct(director) {
    director.stop(
      'Reads must not go back in time',
      'Once a read has returned a value, no later read may return an older one. That is hard when a write was never finished.',
    );
    await director.act(write('old'));
    await director.stored('101 (1, S1)', ['S1', 'S2', 'S3', 'S4', 'S5']);
    director.stop(
      'All five hold "old"',
      'S1 has only just started, so two round trips came before its write. It asked a majority whether the token was dropped, and what its newest tag is. It now knows both, so its next write begins at once.',
    );
    await director.calm();
    await director.act(write('new'));
    await director.sent({ type: 'write', from: 'S1' });
    await director.letTravel();
    const writes = await director.sent({ type: 'write', from: 'S1' });
    await director.drop(writes.filter(({ to }) => to !== 'S2'));
    await director.act({ type: 'crash', server: 'S1' });
    const arrived = await director.ended({ type: 'write', to: 'S2', says: 'stored' });
    await director.stored('101 (2, S1)', ['S2']);
    director.stop(
      'The writer dies halfway',
      'S1 began to write "new", reached only S2, and crashed. Of the servers that run, three still hold "old".',
      arrived,
    );
    await director.calm();
    await director.act(read('S2'));
    const differing = await director.ended({ type: 'value', to: 'S2', says: 'write back' });
    director.stop(
      'A read finds "new" on one server',
      'If S2 returned "new" now, a later read from S3, S4 and S5 would return "old". So it first imposes "new" on a majority.',
      differing,
    );
    const ack = await director.ended({ type: 'ack', to: 'S2', says: 'ended the read' });
    await director.answered('S2', 'done');
    director.stop(
      'Only now does the read return',
      'A majority holds "new", so the reader has finished what the writer began.',
      ack,
    );
    await director.calm();
    await director.act({ type: 'crash', server: 'S2' });
    await director.calm();
    await director.act(read('S5'));
    const value = await director.ended({ type: 'value', to: 'S5', says: 'ended the read' });
    await director.answered('S5', 'done');
    director.stop(
      'A later read agrees',
      'S1 and S2 are both down, and they were the only servers that the write had reached. S5 still reads "new", thanks to the first reader.',
      value,
    );
  },
};
