// PostgreSQL with one synchronous standby. A transfer is one call of a function, through a pool of connections.
import { execFileSync } from 'node:child_process';
import { chmodSync, chownSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { freeAddresses } from '@synod/cluster';
import { until } from '@synod/kernel/testing';
import { findProgram, Subprocess } from '@synod/server/internal/subprocess';
import { clientPackage } from './client-package.mjs';
import { accounts, bytesBelow, funds, underLoad } from './load.mjs';

export const pgVersion = '8.23.1';
const connections = 32;
const nobody = 65_534;

// The function locks both accounts in the order of their ids, so that opposite transfers cannot deadlock.
const schema = `
  CREATE TABLE accounts (id integer PRIMARY KEY, balance bigint NOT NULL CHECK (balance >= 0)) WITH (fillfactor = 20);
  INSERT INTO accounts SELECT id, ${funds} FROM generate_series(1, ${accounts.length}) AS id;
  ANALYZE accounts;
  CREATE TABLE transfers (id uuid PRIMARY KEY, payer integer, payee integer, amount bigint, paid_at timestamptz);
  CREATE INDEX ON transfers (payer, paid_at);
  CREATE INDEX ON transfers (payee, paid_at);
  CREATE FUNCTION pay(new_id uuid, from_id integer, to_id integer, cents bigint) RETURNS boolean AS $$
  BEGIN
    PERFORM FROM accounts WHERE id IN (from_id, to_id) ORDER BY id FOR NO KEY UPDATE;
    INSERT INTO transfers SELECT new_id, from_id, to_id, cents, now() FROM accounts
      WHERE id = from_id AND balance >= cents ON CONFLICT DO NOTHING;
    IF NOT FOUND THEN RETURN EXISTS (SELECT FROM transfers WHERE id = new_id); END IF;
    UPDATE accounts SET balance = balance + CASE WHEN id = to_id THEN cents ELSE -cents END WHERE id IN (from_id, to_id);
    RETURN true;
  END $$ LANGUAGE plpgsql`;

/** @type {import('./load.mjs').Start} */
export async function withPostgreSql(contender, directory, use) {
  const { Pool } = await clientPackage('pg', pgVersion);
  const [port = '', standbyPort = ''] = (await freeAddresses(2)).map((address) => address.split(':').at(-1));
  const options = { cwd: directory, ...ownerOf(directory) };
  // Distributions do not put all of these programs on the PATH, but they do keep them in one folder.
  const programs = dirname(realpathSync(String(findProgram('postgres'))));
  /** @type {(program: string, ...args: string[]) => unknown} */
  const prepare = (program, ...args) =>
    execFileSync(join(programs, program), [...args, '-U', 'postgres', '--no-sync'], { ...options, stdio: 'pipe' });
  /** @type {(folder: string, port: string) => Subprocess} */
  const serve = (folder, port) => {
    const args = ['-D', folder, '-h', '127.0.0.1', '-p', port, '-k', '', '-c', 'shared_buffers=256MB'];
    return new Subprocess(join(programs, 'postgres'), args, options);
  };
  prepare('initdb', '-D', 'primary', '--auth=trust', '--no-locale');
  const primary = serve('primary', port);
  const servers = [primary];
  const pool = new Pool({ host: '127.0.0.1', port, user: 'postgres', max: connections, idleTimeoutMillis: 0 });
  pool.on('error', () => {}); // of an idle connection; the next query reports the failure
  try {
    await primary.whileRunning(until(() => pool.query('SELECT 1'), 'PostgreSQL serves', { ignoreErrors: true }));
    await pool.query(schema);
    prepare('pg_basebackup', '-D', 'standby', '-h', '127.0.0.1', '-p', port, '-R', '--checkpoint=fast');
    servers.push(serve('standby', standbyPort));
    await pool.query("ALTER SYSTEM SET synchronous_standby_names = '*'");
    await pool.query('SELECT pg_reload_conf()');
    const synchronous = "SELECT FROM pg_stat_replication WHERE sync_state = 'sync'";
    await until(async () => (await pool.query(synchronous)).rowCount === 1, 'the standby is synchronous');
    /** @type {import('./load.mjs').Bank} */
    const bank = {
      servers,
      async pay({ id, from, to, amount }) {
        const query = { name: 'pay', text: 'SELECT pay($1, $2, $3, $4) AS paid', values: [id, from, to, amount] };
        const { rows } = await pool.query(query);
        return rows[0].paid;
      },
      async balances() {
        const { rows } = await pool.query('SELECT array_agg(balance ORDER BY id) AS balances FROM accounts');
        return rows[0].balances.map(Number);
      },
      storedBytes: () => bytesBelow(join(directory, 'primary', 'base')),
    };
    return await underLoad(bank, contender, use);
  } finally {
    // After SIGKILL, the system would keep the servers' shared memory.
    await Promise.all(servers.map((server) => server.kill('SIGQUIT')));
    await pool.end();
  }
}

/** @type {(directory: string) => { uid?: number, gid?: number }} PostgreSQL refuses to run as root. */
function ownerOf(directory) {
  if (process.getuid?.() !== 0) return {};
  chmodSync(dirname(directory), 0o711);
  chownSync(directory, nobody, nobody);
  return { uid: nobody, gid: nobody };
}
