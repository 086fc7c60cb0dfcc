import { useContext, useEffect, useRef, useState, type FormEvent, type ReactNode } from 'react';
import { terms } from '../lessons/definitions.js';
import { writeAddress } from '../run/address.js';
import { corrected } from '../run/corrections.js';
import { limits, showCount } from '../run/script.js';
import { traceOf } from '../run/trace.js';
import { Button, Dialog } from './controls.js';
import { keys } from './keys.js';
import type { Player } from './player.js';
import { RulesOff } from './term.js';

export function ShareDialog({ player, onClose }: { readonly player: Player; readonly onClose: () => void }): ReactNode {
  const [address, setAddress] = useState('');
  const [copyLabel, setCopyLabel] = useState('Copy');
  const [pasted, setPasted] = useState('');
  const field = useRef<HTMLInputElement>(null);
  useEffect(() => {
    if (player.getState().motion === 'playing') player.pause();
    void writeAddress(player.address).then((hash) => setAddress(new URL(hash, location.href).href));
  }, [player]);
  const copy = async (): Promise<void> => {
    field.current!.select();
    try {
      await navigator.clipboard.writeText(address);
      setCopyLabel('Copied');
    } catch {
      setCopyLabel('Press Ctrl+C'); // the browser keeps its clipboard from this page
    }
  };
  const open = (event: FormEvent): void => {
    event.preventDefault();
    onClose();
    void player.openAddress(pasted);
  };
  return (
    <Dialog title="Share this run" onClose={onClose}>
      <p>
        The address holds the whole run, and the moment that you see. That includes a transaction file, if you have
        opened one.
      </p>
      <div className="row">
        <input ref={field} aria-label="Address of this run" readOnly value={address} />
        <Button isPrimary onPress={copy}>
          {copyLabel}
        </Button>
      </div>
      <p>
        On another computer, the page is in another place. Open it there with “synod playground”, and paste the address
        here:
      </p>
      <form className="row" onSubmit={open}>
        <input
          aria-label="Address to open"
          required
          value={pasted}
          onChange={({ target }) => setPasted(target.value)}
        />
        <button>Open</button>
      </form>
      <div className="bar">
        <Button hint="Every message and what came of it, as text." onPress={() => saveTrace(player)}>
          Save the trace
        </Button>
      </div>
    </Dialog>
  );
}

function saveTrace(player: Player): void {
  const link = document.createElement('a');
  link.download = 'synod-trace.txt';
  link.href = URL.createObjectURL(new Blob([traceOf(player.getState().run)], { type: 'text/plain' }));
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

export function HelpDialog({ onClose }: { readonly onClose: () => void }): ReactNode {
  const rulesOff = useContext(RulesOff);
  return (
    <Dialog title="How the playground works" onClose={onClose}>
      <p>
        The servers run Synod’s production code in its simulator, except for a rule that is switched off. A message
        takes 10 to 16 ms, and a write 2 to 3 ms. Time passes slowly while messages travel, and quickly in between. The
        diagram shortens those gaps, and says how long they were.
      </p>
      <p>
        You can go back at any time. If you act in the past, the run is replayed up to that moment, and another future
        begins. A run may have {showCount(limits.events)} events and {showCount(limits.actions)} actions, and a file{' '}
        {limits.fileTransfers} transfers.
      </p>
      <dl className="listing keys">
        {keys.map(([key, effect]) => (
          <div key={key}>
            <dt>{key}</dt>
            <dd>{effect}</dd>
          </div>
        ))}
      </dl>
      <h3>Terms</h3>
      <dl className="listing">
        {terms.map(({ name, definition }) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{corrected(definition, rulesOff)}</dd>
          </div>
        ))}
      </dl>
    </Dialog>
  );
}
