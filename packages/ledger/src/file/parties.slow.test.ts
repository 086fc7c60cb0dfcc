import { describe, expect, test } from '@jest/globals';
import { readTransactionFile } from './index.js';

const servers = ['S1', 'S2'];
const options = { servers, accounts: new Map(servers.map((server) => [server, server])) };

/** The payer of the file's only transfer, or `refused`. */
function payerIn(text: string): string {
  try {
    return readTransactionFile(text, options).sets[0]!.transfers[0]!.from;
  } catch {
    return 'refused';
  }
}

const senders = (
  'From Acct,FromAccount,from_acct_no,Giver,Payor,Paying Customer,Who Pays,Who Paid,Paid By,Sent By,Debited Account,Account to Debit,' +
  'Received From,Transfer From,Source Wallet,Originator,Debtor,Spender,Remitter,Money Out,The account that sends,senderid,By,Sender'
).split(',');
const receivers = (
  'To Acct,ToAccount,to_acct_no,TOACCT,Payee,Taker,Receiving Customer,Who Gets It,Who Is Paid,Paid To,Received By,Credited Account,' +
  'Account to Credit,Transfer To,Sent To Account,Destination Wallet,Creditor,To Whom,Money In,The account that receives,touser,Pay To Member,Receiver'
).split(',');
const pairs = senders.flatMap((sender) => receivers.map((receiver) => [sender, receiver] as const));

/** Each writes a file whose first party is S1. */
const forms: Record<string, (first: string, second: string) => string> = {
  'known columns': (a, b) => `Set,${a},${b},Amount,Live Servers\n1,S1,S2,5,"[S1, S2]"`,
  'unknown columns': (a, b) => `Phase,${a},${b},Total,Up\n1,S1,S2,5,S1,S2`,
  'a title and semicolons': (a, b) => `My lab\nPhase;${a};${b};Total;Up\n1;S1;S2;5;[S1, S2]`,
  'a comment': (a, b) => `# Phase,${a},${b},Total,Up\n1,S1,S2,5,S1,S2`,
  'a second row of headings': (a, b) => `Set,Transaction,,,Live\n,${a},${b},Total,\n1,S1,S2,5,"[S1, S2]"`,
  'a cell of three': (a, b) => `Set,"Transaction (${a}, ${b}, Total)",Live\n1,"(S1, S2, 5)","[S1, S2]"`,
  'a bare cell of three': (a, b) => `Phase,(${a},${b},Total),Up\n1,(S1,S2,5),[S1,S2]`,
  'slashes over a cell of three': (a, b) => `Phase,${a} / ${b} / Total,Up\n1,"(S1, S2, 5)","[S1, S2]"`,
  'a cell of three beside a note': (a, b) => `Set,"Txn [${a}; ${b}; Sum]",Live,Notes\n1,"(S1, S2, 5)","[S1, S2]",rent`,
};

describe.each(Object.entries(forms))('in %s', (_, form) => {
  test('no heading that names the receiver first pays backwards', () => {
    expect(pairs.filter(([sender, receiver]) => payerIn(form(receiver, sender)) === 'S1')).toEqual([]);
  });

  test('a word of business does not count beside a heading that names no party, or the same one', () => {
    const firsts = ['Deposit Account', 'Credit Card', 'Merchant ID', 'Vendor', 'Borrower', 'Deposit Source'];
    const read = firsts.flatMap((first) => ['Beneficiary', 'Merchant', 'Shop'].map((second) => [first, second]));
    read.push(['Customer', 'Lender'], ['Sender', 'Debit Card'], ['Credit Card Payer', 'Sponsor']);
    expect(read.filter(([first, second]) => payerIn(form(first!, second!)) !== 'S1')).toEqual([]);
  });

  test('every heading that names the sender first is read', () => {
    expect(pairs.filter(([sender, receiver]) => payerIn(form(sender, receiver)) !== 'S1')).toEqual([]);
  });
});

test.each(['Transfer: ', 'Transfer - '])(
  'after the label "%s", two parties are read only if the sender is first',
  (label) => {
    const payerUnder = (a: string, b: string) => payerIn(`Phase,${label}${a} / ${b},Up\n1,"(S1, S2, 5)","[S1, S2]"`);
    expect(pairs.filter(([sender, receiver]) => payerUnder(receiver, sender) !== 'refused')).toEqual([]);
    expect(pairs.filter(([sender, receiver]) => payerUnder(sender, receiver) !== 'S1')).toEqual([]);
  },
);

test.each(['Phase,Payee,Other,Total,Up', 'Phase,Other,Giver,Total,Up', 'Phase,To From Amount,Up'])(
  'the refusal of %s names the headings to use',
  (header) => {
    expect(() => readTransactionFile(`${header}\n1,S1,S2,5,S1,S2`, options)).toThrow(
      /line 1: .* receiver before the sender: name the columns Set, Receiver, Sender, Amount, Live Servers .* or Set, Sender, Receiver/,
    );
  },
);

test.each([
  'Step,Payments received,Up',
  'Step,Credit transfers,,,Up',
  'Step,Transfers to run,Up from the start',
  'Step,Transfers to send,Up',
  'Step,Who pays whom,Up',
  'Step,Incoming payments from the lab,Up',
  'Step,"Payments to make (sender, receiver, amount)",Up',
  'Step,Payment: from / to,Up',
  'Step,Customer / Payee / Amount sent,Up',
  'Step,Customer: Payee: Amount sent,Up',
  'Step,Customer - Payee - Charge,Up',
  'Step,Sender: Receiver / Amount sent,Up',
  'Step,Customer: Payee / Amount sent,Up',
  'Step,Payment: Customer / Payee / Amount sent,Up',
  '# here, the receiver is down, so, nothing happens',
])('%s names no receiver first', (header) => {
  expect(payerIn(`${header}\n1,"(S1, S2, 5)","[S1, S2]"`)).toBe('S1');
});

test.each([
  ['Set,Sender,Receiver,Amount,Failed Servers', /: .Failed Servers. as the live servers$/],
  ['Set,Transactions,,,Failed Servers', /: .Failed Servers. as the live servers$/],
  ['Set,To,From,Amount,Down', /: .Down. as the live servers$/],
  ['Set,Deposit Account,Beneficiary,Amount,Live', /: .Deposit Account. as the sender$/],
  ['Day,Sender,Shop,Fee,Live', /: .Day. as the set, .Shop. as the receiver, .Fee. as the amount$/],
])('the note on %s says how each unknown heading was read', (header, note) => {
  expect(readTransactionFile(`${header}\n1,S1,S2,5,S1`, options).notes).toEqual([expect.stringMatching(note)]);
});
