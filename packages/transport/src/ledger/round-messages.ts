import type { Ballot } from '@synod/rpc/internal/gen/synod/ledger/v1/types';
import { Message, type Asked, type Survey } from '@synod/rpc/internal/gen/synod/paxos/v1/messages';
import { asBuffer } from '@synod/rpc/internal/encoding/as-buffer';
import { field, FieldReader, FieldWriter } from '@synod/rpc/internal/encoding/protobuf-fields';

/*
 * `Message` of synod/paxos/v1/messages.proto. The five of every round are written and read by hand, for generated code makes
 * bigints and a text of each number. The bytes are the same, and all else is left to generated code. A field that is added to
 * these five must be written here, too.
 */

type Content = NonNullable<Message['content']>;
type OfRound = Extract<Content, { $case: keyof typeof tags }>;

const tags = {
  prepare: field.sized1,
  promise: field.sized2,
  accept: field.sized4,
  accepted: field.sized5,
  commit: field.sized6,
};
const knownTags: readonly number[] = Object.values(tags);

const writer = new FieldWriter();

export const roundMessages = {
  encode(content: Content): Uint8Array {
    if (!isOfRound(content)) return Message.encode({ content }).finish();
    writer.begin();
    const start = writer.openField(tags[content.$case]);
    writeBallot(content.value.ballot);
    writer.numberField(field.number2, content.value.height);
    writeRest(content);
    writer.close(start);
    return writer.finish();
  },

  /** Logs and blocks lie in the memory of `bytes`. Throws only on bytes that are no Protobuf. */
  decode(bytes: Uint8Array): Message {
    if (!knownTags.includes(bytes[0]!)) return Message.decode(bytes);
    try {
      const reader = new FieldReader(asBuffer(bytes));
      const content = readContent(reader, bytes.length);
      reader.done();
      return { content };
    } catch {
      return Message.decode(bytes);
    }
  },
};

function isOfRound(content: Content): content is OfRound {
  return content.$case === 'promise' ? content.value.accepted === undefined : content.$case in tags;
}

function writeRest({ $case, value }: OfRound): void {
  switch ($case) {
    case 'prepare':
      return;
    case 'promise':
      writer.bytesField(field.sized4, value.log);
      writer.numberField(field.number5, Number(value.more));
      writer.numberField(field.number6, Number(value.wants));
      return writer.numberField(field.number7, value.asked);
    case 'accept':
      return writer.bytesField(field.sized3, value.block);
    case 'accepted':
      writer.numberField(field.number3, value.asked);
      return writer.numberField(field.number4, Number(value.more));
    case 'commit':
      writer.bytesField(field.sized3, value.hash);
      writer.textField(field.sized4, value.next);
      return writeSurvey(value.survey);
  }
}

function readContent(reader: FieldReader, end: number): OfRound {
  const tag = reader.byte();
  reader.last(end);
  const ballot = readBallot(reader);
  const height = reader.numberField(field.number2, end);
  switch (tag) {
    case tags.promise: {
      reader.expect(field.sized4);
      const log = reader.view();
      const more = reader.numberField(field.number5, end) !== 0;
      const wants = reader.numberField(field.number6, end) !== 0;
      const asked = reader.numberField(field.number7, end);
      return { $case: 'promise', value: { ballot, height, accepted: undefined, log, more, wants, asked } };
    }
    case tags.accept:
      reader.expect(field.sized3);
      return { $case: 'accept', value: { ballot, height, block: reader.view() } };
    case tags.accepted: {
      const asked = reader.numberField(field.number3, end);
      const more = reader.numberField(field.number4, end) !== 0;
      return { $case: 'accepted', value: { ballot, height, asked, more } };
    }
    case tags.commit: {
      reader.expect(field.sized3);
      const hash = reader.view();
      const next = reader.textField(field.sized4, end);
      const survey = reader.has(field.sized5, end) ? readSurvey(reader) : undefined;
      return { $case: 'commit', value: { ballot, height, hash, next, survey } };
    }
    default:
      return { $case: 'prepare', value: { ballot, height } };
  }
}

function writeBallot(ballot: Ballot | undefined): void {
  if (!ballot) return;
  const start = writer.openField(field.sized1);
  writer.numberField(field.number1, ballot.round);
  writer.textField(field.sized2, ballot.server);
  writer.close(start);
}

function readBallot(reader: FieldReader): Ballot {
  reader.expect(field.sized1);
  const end = reader.end();
  const ballot = { round: reader.numberField(field.number1, end), server: reader.textField(field.sized2, end) };
  reader.endsAt(end);
  return ballot;
}

function writeSurvey(survey: Survey | undefined): void {
  if (!survey) return;
  const start = writer.openField(field.sized5);
  for (const server of survey.gathered) writer.listedText(field.sized1, server);
  writer.numberField(field.number2, Number(survey.more));
  for (const { server, number } of survey.asked) {
    const asked = writer.openField(field.sized3);
    writer.textField(field.sized1, server);
    writer.numberField(field.number2, number);
    writer.close(asked);
  }
  writer.close(start);
}

function readSurvey(reader: FieldReader): Survey {
  const end = reader.end();
  const gathered: string[] = [];
  while (reader.has(field.sized1, end)) gathered.push(reader.text());
  const more = reader.numberField(field.number2, end) !== 0;
  const asked: Asked[] = [];
  while (reader.has(field.sized3, end)) {
    const itsEnd = reader.end();
    asked.push({ server: reader.textField(field.sized1, itsEnd), number: reader.numberField(field.number2, itsEnd) });
    reader.endsAt(itsEnd);
  }
  reader.endsAt(end);
  return { gathered, more, asked };
}
