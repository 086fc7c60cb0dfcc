import { useCallback, useState, useSyncExternalStore, type ReactNode } from 'react';
import { Act } from './act.js';
import { Break } from './break.js';
import { Button, Icon } from './controls.js';
import { Diagram } from './diagram.js';
import { Disks } from './disks.js';
import { Guide } from './guide.js';
import { Header } from './header.js';
import { useAddress, useDroppedFiles, useKeys, usePlayback } from './hooks.js';
import { Inspector } from './inspector.js';
import { Invariants } from './invariants.js';
import { shownMessage, trackOf, type Player } from './player.js';
import { Ring } from './ring.js';
import { Transport } from './transport.js';
import type { View } from './view.js';

export function App({ player }: { readonly player: Player }): ReactNode {
  const state = useSyncExternalStore(player.subscribe, player.getState);
  const [chosenServer, chooseServer] = useState('S1');
  usePlayback(player, state);
  useAddress(player);
  useKeys(player);
  const isDragging = useDroppedFiles(useCallback((files) => void player.openFiles(files), [player]));

  const { run, cursor, notice, motion, isBusy } = state;
  const frame = run.recording.frameAt(cursor);
  const server = frame.servers.some(({ id }) => id === chosenServer) ? chosenServer : 'S1';
  const view: View = {
    ...state,
    player,
    frame,
    track: trackOf(state),
    message: shownMessage(state),
    server,
    chooseServer,
  };
  return (
    <div className="page" data-motion={motion} aria-busy={isBusy}>
      <Header view={view} />
      <aside>
        <Guide view={view} />
        <Act view={view} />
        <Break view={view} />
        <Invariants view={view} />
      </aside>
      <main>
        <Ring view={view} />
        <Diagram view={view} />
        <Transport view={view} />
        <Inspector view={view} />
        <Disks view={view} />
      </main>
      {notice && (
        <div className={`notice ${notice.kind}`}>
          <p role={notice.kind === 'error' ? 'alert' : 'status'}>{notice.text}</p>
          <Button label="Dismiss" onPress={() => player.dismissNotice()}>
            <Icon name="cross" />
          </Button>
        </div>
      )}
      {isBusy && (
        <div className="notice busy">
          <p role="status">Replaying the run …</p>
        </div>
      )}
      {isDragging && <div className="drop-zone">Drop a transaction file to play it on the bank</div>}
    </div>
  );
}
