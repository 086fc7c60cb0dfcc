import type { NodeId } from '@synod/kernel';
import { useState, type ReactNode } from 'react';
import { linkName } from '../run/records.js';
import type { Fault } from '../run/script.js';
import { Button, Dialog, Segments, Select } from './controls.js';
import type { View, ViewProps } from './view.js';

type ServerFault = Exclude<Fault['type'], 'cut' | 'mend' | 'split' | 'heal'>;

const buttons: Readonly<Record<ServerFault, { readonly text: string; readonly hint: string }>> = {
  crash: { text: 'Crash', hint: 'Its process is killed. Only its disk remains.' },
  restart: { text: 'Restart', hint: 'It starts again from its disk.' },
  pause: { text: 'Pause', hint: 'Its process is suspended. Its links stay up, and messages wait for it.' },
  resume: { text: 'Resume', hint: 'It handles all that has waited.' },
  silence: { text: 'Silence', hint: 'It still receives, but sends nothing to peers or clients.' },
  unsilence: { text: 'Unsilence', hint: 'It sends again.' },
  lie: { text: 'Lying disk', hint: 'Its disk confirms writes, but loses them at the next crash.' },
  confess: { text: 'Honest disk', hint: 'Its disk stores all that it has confirmed.' },
};

/** The faults of servers and links. */
export function Break({ view }: ViewProps): ReactNode {
  const { player, frame, server, chooseServer } = view;
  const servers = frame.servers.map(({ id }) => id);
  const { state, isSilent, hasLyingDisk } = frame.servers.find(({ id }) => id === server)!;
  const peers = servers.filter((other) => other !== server);
  const [chosenPeer, choosePeer] = useState('');
  const peer = peers.includes(chosenPeer) ? chosenPeer : peers[0]!;
  const isCut = frame.cuts.has(linkName(server, peer));
  const [isSplitting, setSplitting] = useState(false);
  const isDown = state === 'down';
  const button = (type: ServerFault, isInactive = false): ReactNode => (
    <Button isToggle hint={buttons[type].hint} isInactive={isInactive} onPress={() => player.act({ type, server })}>
      {buttons[type].text}
    </Button>
  );
  return (
    <section className="panel form" aria-label="Break">
      <header>
        <h2>Break</h2>
        <Segments label="Server" options={servers} value={server} onChange={chooseServer} />
      </header>
      <div className="row even">
        {button(isDown ? 'restart' : 'crash')}
        {button(state === 'paused' ? 'resume' : 'pause', isDown)}
        {button(isSilent ? 'unsilence' : 'silence')}
        {button(hasLyingDisk ? 'confess' : 'lie', isDown)}
      </div>
      <div className="row even">
        <Button isToggle onPress={() => player.act({ type: isCut ? 'mend' : 'cut', server, peer })}>
          {isCut ? 'Reconnect to' : 'Cut link to'}
        </Button>
        <Select label="Other end of the link" options={peers} value={peer} onChange={choosePeer} />
        <Button onPress={() => setSplitting(true)}>Split …</Button>
        <Button
          hint="Reconnects all links."
          isInactive={frame.cuts.size === 0}
          onPress={() => player.act({ type: 'heal' })}
        >
          Heal
        </Button>
      </div>
      {isSplitting && <SplitDialog view={view} servers={servers} onClose={() => setSplitting(false)} />}
    </section>
  );
}

interface SplitProps {
  readonly view: View;
  readonly servers: readonly NodeId[];
  readonly onClose: () => void;
}

function SplitDialog({ view, servers, onClose }: SplitProps): ReactNode {
  const [group, setGroup] = useState([view.server]);
  const toggle = (server: NodeId): void =>
    setGroup(servers.filter((each) => group.includes(each) !== (each === server)));
  const split = (): void => {
    onClose();
    void view.player.act({ type: 'split', group });
  };
  return (
    <Dialog title="Split the cluster" onClose={onClose}>
      <p>The servers that you tick reach only each other, and so do the rest.</p>
      <div className="row">
        {servers.map((server) => (
          <label key={server} className="switch">
            <input type="checkbox" checked={group.includes(server)} onChange={() => toggle(server)} />
            {server}
          </label>
        ))}
      </div>
      <div className="bar">
        <Button isPrimary isInactive={group.length === 0 || group.length === servers.length} onPress={split}>
          Split
        </Button>
      </div>
    </Dialog>
  );
}
