import { useRef, useState, type FormEvent, type ReactNode } from 'react';
import { limits, type Action } from '../run/script.js';
import { writers } from '../systems/tokens.js';
import { adviceFor, payableTransfer, type TransferAction } from './advice.js';
import { Button, Select } from './controls.js';
import type { View, ViewProps } from './view.js';

/** What a client can ask of the present system. */
export function Act({ view }: ViewProps): ReactNode {
  const { system } = view.run.setup;
  return (
    <section className="panel form" aria-label="Act">
      {system === 'bank' && <TransferForm view={view} />}
      {system === 'tokens' && <TokenForm view={view} />}
      {system === 'multi-paxos' && <CommandForm view={view} />}
    </section>
  );
}

function submitting({ player }: View, action: Action): (event: FormEvent) => void {
  return (event) => {
    event.preventDefault();
    void player.act(action);
  };
}

/** A choice that falls back to one of the options while the chosen one does not exist, as after a change of the cluster. */
function useChoice(options: readonly string[], usual: number): [string, (chosen: string) => void] {
  const [chosen, choose] = useState('');
  return [options.includes(chosen) ? chosen : options[usual]!, choose];
}

interface FieldProps {
  readonly label: string;
  readonly value: string;
  readonly onChange: (value: string) => void;
  readonly isNumber?: boolean;
}

function Field({ label, value, onChange, isNumber }: FieldProps): ReactNode {
  return (
    <input
      aria-label={label}
      title={label}
      placeholder={label}
      className={isNumber ? 'number' : undefined}
      inputMode={isNumber ? 'numeric' : 'text'}
      maxLength={limits.textLength}
      autoComplete="off"
      value={value}
      onChange={({ target }) => onChange(target.value)}
    />
  );
}

/** The form suggests a transfer until a person edits it, and again whenever the guide advises a new one. */
function TransferForm({ view }: ViewProps): ReactNode {
  const { accounts, servers } = view.frame;
  const picker = useRef<HTMLInputElement>(null);
  const [edited, setEdited] = useState<TransferAction>();
  const advised = adviceFor(view.run.script)?.transfer;
  const [lastAdvised, setLastAdvised] = useState(advised);
  if (advised && advised !== lastAdvised) {
    setLastAdvised(advised);
    setEdited(undefined);
  }
  // After a change of the cluster, the chosen accounts may be gone.
  const isEdited = edited !== undefined && accounts.includes(edited.from) && accounts.includes(edited.to);
  const transfer = isEdited ? edited : (advised ?? payableTransfer(servers));
  const { from, to, amount } = transfer;
  const edit = (field: 'from' | 'to' | 'amount') => (value: string) => setEdited({ ...transfer, [field]: value });
  return (
    <form onSubmit={submitting(view, transfer)}>
      <header>
        <h2>Act</h2>
        <Button onPress={() => picker.current!.click()}>Open a file …</Button>
        <input
          ref={picker}
          type="file"
          hidden
          onChange={({ target }) => {
            if (target.files?.length) void view.player.openFiles([...target.files]);
            target.value = ''; // so that the same file can be chosen again
          }}
        />
      </header>
      <div className="row">
        <Select label="Sender" options={accounts} value={from} onChange={edit('from')} />
        <span>to</span>
        <Select label="Receiver" options={accounts} value={to} onChange={edit('to')} />
        <Field label="Amount" isNumber value={amount} onChange={edit('amount')} />
        <button className="primary">Transfer</button>
      </div>
    </form>
  );
}

function TokenForm({ view }: ViewProps): ReactNode {
  const servers = view.frame.servers.map(({ id }) => id);
  const tokens = [...writers.keys()];
  const [server, setServer] = useChoice(servers, 0);
  const [token, setToken] = useChoice(tokens, 0);
  const [name, setName] = useState('abc');
  const [low, setLow] = useState('1');
  const [mid, setMid] = useState('5');
  const [high, setHigh] = useState('25');
  const chooseToken = (chosen: string): void => {
    setToken(chosen);
    setServer(writers.get(chosen)!);
  };
  return (
    <form onSubmit={submitting(view, { type: 'write', server, token, name, low, mid, high })}>
      <div className="row">
        <h2>Act</h2>
        <Select label="Token" options={tokens} value={token} onChange={chooseToken} />
        <span>at</span>
        <Select label="Server of the client" options={servers} value={server} onChange={setServer} />
        <Button onPress={() => view.player.act({ type: 'read', server, token })}>Read</Button>
      </div>
      <div className="row">
        <Field label="Name" value={name} onChange={setName} />
        <span>range</span>
        <Field label="Low" isNumber value={low} onChange={setLow} />
        <Field label="Mid" isNumber value={mid} onChange={setMid} />
        <Field label="High" isNumber value={high} onChange={setHigh} />
        <button className="primary">Write</button>
      </div>
    </form>
  );
}

function CommandForm({ view }: ViewProps): ReactNode {
  const servers = view.frame.servers.map(({ id }) => id);
  const [server, setServer] = useChoice(servers, 0);
  const [command, setCommand] = useState('x = 1');
  const submit = (event: FormEvent): void => {
    submitting(view, { type: 'submit', server, command })(event);
    // Two blocks with the same text would look like one.
    setCommand(command.replace(/^x = (\d{1,9})$/, (_, number: string) => `x = ${Number(number) + 1}`));
  };
  return (
    <form onSubmit={submit}>
      <header>
        <h2>Act</h2>
      </header>
      <div className="row">
        <Field label="Command" value={command} onChange={setCommand} />
        <span>at</span>
        <Select label="Server of the client" options={servers} value={server} onChange={setServer} />
        <button className="primary">Submit</button>
      </div>
    </form>
  );
}
