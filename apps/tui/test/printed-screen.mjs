// Shows the made-up cluster, opens the Ledger view, and then makes XTerm print its screen.
const printScreen = '\u001b[i';
const write = process.stdout.write.bind(process.stdout);
let awaited = '3 of 3 up';
process.stdout.write = (frame) => {
  const result = write(frame);
  if (awaited === undefined || !String(frame).includes(awaited)) return result;
  if (awaited === '3 of 3 up') {
    awaited = 'l Ledger]';
    process.stdin.emit('data', 'l');
  } else {
    awaited = undefined;
    write(printScreen);
  }
  return result;
};
await import('./terminal.mjs');
