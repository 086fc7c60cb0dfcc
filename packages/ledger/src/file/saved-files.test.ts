import { expect, test } from '@jest/globals';
import { readTransactionFile } from './index.js';

const servers = ['S1', 'S2', 'S3'];

function read(text: string, accounts = servers): string {
  const { sets } = readTransactionFile(text, { servers, accounts: new Map(accounts.map((id) => [id, 'S1'])) });
  return sets
    .flatMap(({ set, live, transfers, commands }) => [
      `${set} [${live.join()}]`,
      ...transfers.map(({ from, to, amount }) => `${from}>${to}:${amount}`),
      ...commands.map(({ name, args }) => `${name}(${args.join()})`),
    ])
    .join(' ');
}

const rows = '4,"(S2, S1, 7)","[S1, S2]"\n,"(S1, S3, 8)",\n';
const clean = '4 [S1,S2] S2>S1:7 S1>S3:8';

test.each([
  ['tabs and a header', 'Set No\tTransactions\tLive\n4\t(S2, S1, 7)\t[S1, S2]\n\t(S1, S3, 8)\t'],
  ['tabs in the flat form', '4\ts2\ts1\t7\ts1\ts2\n\ts1\ts3\t8'],
  ['a sep= line', 'sep=;\r\n4;(S2, S1, 7);[S1, S2]\r\n;(S1, S3, 8);'],
  ['titles', `Week 3 of S1,,\nExported,2024-03-01\n\nSet,Transactions,Live\n${rows}`],
  ['a title without a header', `Week 3\n${rows}`],
  ['comments', `# a 5" disk\n${rows}// 5,"(S1, S2, 1)",[S1]`],
  ['a repeated header', `Set,Transactions,Live\n${rows}Set,Transactions,Live`],
  ['a header in another language', `Satz,Buchung,Knoten\n${rows}`],
  ['a header that calls the parties servers', 'Set,Server 1,Server 2,Amount,Live\n4,S2,S1,7,S1,S2\n,S1,S3,8'],
  ['a header that calls the receiver a server', 'Set,Client,Server,Amount,Live\n4,S2,S1,7,S1,S2\n,S1,S3,8'],
  ['a header that mentions servers', `Step,Payment (e.g. S1 to S2),Up (any 2 of S1-S3)\n${rows}`],
  ['a column for each server', `Case,Payment,S1 up,S2 up,S3 up\n${rows}`],
  ['a header whose names do not fit its rows', `Transaction,Value,Notes\n${rows}`],
  ['tabs as spaces', 'Set,"Transfer (S, R, amount)",Live\n4\t(S2, S1, 7)\t[S1, S2]\n\t(S1, S3, 8)'],
  ['curly quotes', '4,“(S2, S1, 7)”,“[S1, S2]”\n,„(S1, S3, 8)“,'],
  ['numbers with a zero fraction', '4.0,"(S2, S1, 7.00)","[S1, S2]"\n4,"(S1, S3, 8.0)",'],
  ['clientN and serverN', '4,(client2,Client1,7),[server1,server2]\n,(client1,client3,8)'],
  ['notes', 'Set,Transactions,Live,Notes\n4,(S2,S1,7),[S1,S2],S3\n,,,"see (a"\n,"(S1, S3, 8)",,"Connect, later"'],
  ['notes after a flat live list', 'Set,From,To,Amount,Live,Why\n4,S2,S1,7,S1,S2,rent\n,S1,S3,8,,food'],
  ['flat rows under a header for the other form', 'Set,Transactions,Live,Notes\n4,s2,s1,7,s1,s2\n,s1,s3,8'],
  ['gaps in its header', `Set,,Transactions,,Live\n${rows}`],
  ['an index column', ',Set,Transactions,Live\n0,4,"(S2, S1, 7)","[S1, S2]"\n1,,"(S1, S3, 8)",'],
  ['the receiver first', 'Set,Receiver,Sender,Amount,Live\n4,S1,S2,7,"[S1, S2]"\n,S3,S1,8,'],
  ['the receiver first, in a comment', '# set,to,from,amount,live\n4,S1,S2,7,S1,S2\n,S3,S1,8'],
  ['the receiver first, in camel case', 'setId,toAccount,fromAccount,amount,liveServers\n4,S1,S2,7,S1,S2\n,S3,S1,8'],
  ['columns in any order', 'Live;Amount (EUR);To;From;Set\n[S1, S2];7;S1;S2;4\n;8;S3;S1;'],
])('a file with %s gives the result of the clean file', (_, text) => {
  expect(read(text)).toBe(clean);
});

test('commands are read under a header that moves columns', () => {
  const text = 'Set,To,From,Amount,Live,Notes\n4,S1,S2,7,[S1],\n,CrashServer,S2,,,why\nPrintLog S1';
  expect(read(text)).toBe('4 [S1] S2>S1:7 CrashServer(S2) PrintLog(S1)');
});

test('a configured name wins over clientN, and matches in any Unicode form', () => {
  expect(read('1,(client1,Zoe\u0308,2),[S1]', ['S1', 'client1', 'Zo\u00eb'])).toBe('1 [S1] client1>Zo\u00eb:2');
});

test.each([
  ['a mistyped first row', `Set 3,S2 pays S1 9,S1 S2\n${rows}`, /line 1: /],
  ['a mistyped first row of unknown names', `Set 3,A pays B 9,A B\n${rows}`, /line 1: /],
  ['a mistyped first row without digits', `Set three,S2 pays S1 nine,S1 S2\n${rows}`, /line 1: /],
  ['a mistyped first row in several cells', `Set 3,from S2,to S1,amount 9,live S1\n${rows}`, /line 1: /],
  ['an amount under Set', 'Amount,From,To,Set,Live\n7,S1,S2,1,S1\n8,S1,S2,2,S1\n9,S1,S2,1,S1', /appears again/],
  ['a mistyped row after the header', `Set,Transactions,Live\nthree,A pays B 9,A\n${rows}`, /line 2: /],
  ['an error value as a set number', `${rows}#N/A,"(S1, S2, 1)",[S1]`, /line 3: set "#N\/A"/],
  ['a thousands separator', '1,S1,S2,"1,200",S1', /amount "1,200" has a comma/],
  ['other data', 'city,country\nOslo,Norway', /contains no transactions/],
  ['a fraction', '1,(S1,S2,7.5),[S1]', /amount "7.5"/],
  ['a decimal comma', 'Set;To;From;Amount;Live\n1;S1;S2;7,5;S1', /line 2: .*7,5/],
  ['a receiver first and no sender', 'Set,To,Who,Amount,Live\n1,S1,S2,7,S1', /line 1: the header/],
  ['a receiver first inside the cell', `Set,"Transfer (to, from, amount)",Live\n${rows}`, /receiver first/],
  ['a transfer in an ignored column', 'Set,Transactions,Live,More\n1,(S1,S2,1),[S1],(S2,S1,1)', /not in the column/],
  ['a line past the limit', '1,2,'.repeat(4_000_001), /line 1: is longer than the limit/],
])('a file with %s is refused with the cause', (_, text, cause) => {
  expect(() => read(text)).toThrow(cause);
});

test.each(['all', ',ALL,', '4,all,"[S1, S2]"'])('the row %s is the menu command all', (row) => {
  expect(read(`All transfers\n${rows}${row}`)).toBe(`${clean} all()`);
  expect(read(`Set,Transactions,Live,Notes\n${rows}${row}`)).toBe(`${clean} all()`);
});

test('all in place of a live list is no command', () => {
  expect(() => read('Set,Transactions,Live,Notes\n1,"(S1, S2, 3)",all')).toThrow('unknown server "all"');
});

test.each([
  ['Satz,Von,An,Betrag,Aktiv', 1],
  ['Set,Von,An,Amount,Live', 1],
  ['Set,From,To,Amount,Live', 0],
  ['A title', 0],
])('the header %s gets %i notes about reading by position', (header, count) => {
  const accounts = new Map(servers.map((id) => [id, id]));
  const { notes = [] } = readTransactionFile(`${header}\n1,S1,S2,3,S1`, { servers, accounts });
  expect(notes).toEqual(Array(count).fill(expect.stringMatching(/^line 1: unknown column names, read by position/)));
});
