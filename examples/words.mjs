import { startReplica } from 'synod/replica';

// Synod installs no signal handlers. Add yours before it starts. With `on`, a second signal does not end the process.
const stopRequested = new Promise((resolve) => {
  process.on('SIGTERM', resolve);
  process.on('SIGINT', resolve);
});

const id = process.argv[2];
const addresses = ['127.0.0.1:7001', '127.0.0.1:7002', '127.0.0.1:7003'];
const counts = new Map(); // the state: whatever you like
const replica = await startReplica({
  cluster: 'words',
  servers: addresses.map((address, i) => ({ id: `S${i + 1}`, address })),
  id,
  dataDirectory: `data/${id}`,
  apply: (word) => counts.set(word, (counts.get(word) ?? 0) + 1).get(word),
});

async function run() {
  console.log(await replica.submit('hello')); // 1 on one of them, 2 and 3 on the others
  const error = await replica.ended; // the others need this server, so it goes on
  if (error) throw error;
}

try {
  await Promise.race([stopRequested, run()]);
} finally {
  await replica.stop();
}
