import { useCallback, useState, useSyncExternalStore, type ReactNode } from 'react';
import { Act } from './act.js';
import { Break } from './break.js';
import { Button, classes, Icon } from './controls.js';
import { Diagram } from './diagram.js';
import { Disks } from './disks.js';
import { Goal } from './exercise.js';
import { Guide } from './guide.js';
import { Header } from './header.js';
import { useAddress, useDroppedFiles, usePlayback } from './hooks.js';
import { Inspector } from './inspector.js';
import { Invariants } from './invariants.js';
import { useKeys } from './keys.js';
import { shownMessage, stageOf, trackOf, type Player } from './player.js';
import { Ring } from './ring.js';
import { RuleWarning } from './rules.js';
import { RulesOff } from './term.js';
import { Transport } from './transport.js';
import type { Selection, View, ViewProps } from './view.js';

export function App({ player }: { readonly player: Player }): ReactNode {
  const state = useSyncExternalStore(player.subscribe, player.getState);
  const [chosenServer, chooseServer] = useState('S1');
  const [selection, setSelection] = useState<Selection & { readonly openings: number }>();
  usePlayback(player, state);
  useAddress(player);
  useKeys(player, setSelection);
  const isDragging = useDroppedFiles(useCallback((files) => void player.openFiles(files), [player]));

  const { run, cursor } = state;
  const frame = run.recording.frameAt(cursor);
  const server = frame.servers.some(({ id }) => id === chosenServer) ? chosenServer : 'S1';
  const stage = stageOf(state);
  // A selection ends with its run, and when the page has gone on to another message or server.
  const shownId = selection?.kind === 'message' ? state.picked : server;
  const isOutdated = selection !== undefined && (selection.id !== shownId || selection.openings !== state.openings);
  if (isOutdated) setSelection(undefined);
  const select = (selected: Selection | undefined): void => {
    if (selected?.kind === 'server') chooseServer(selected.id);
    if (selected?.kind === 'message') player.pick(selected.id);
    setSelection(selected && { ...selected, openings: state.openings });
  };
  const view: View = {
    ...state,
    player,
    frame,
    track: trackOf(state),
    message: shownMessage(state),
    server,
    chooseServer,
    stage,
    selection: isOutdated ? undefined : selection,
    select,
  };
  return (
    <RulesOff value={run.setup.rulesOff}>
      <Page view={view} isDragging={isDragging} />
    </RulesOff>
  );
}

function Page({ view, isDragging }: ViewProps & { readonly isDragging: boolean }): ReactNode {
  const { player, stage, lesson, exercise, frame, notice, motion, isBusy } = view;
  const discussesCuts = lesson.moments !== undefined && frame.cuts.size > 0;
  return (
    <div
      className={classes('page', stage && 'staged', discussesCuts && 'has-cuts')}
      data-motion={motion}
      aria-busy={isBusy}
    >
      <Header view={view} />
      <aside>
        <Guide view={view} />
        {!stage && <Act view={view} />}
        {!stage && <Break view={view} />}
        {!stage && <Invariants view={view} />}
      </aside>
      <main>
        {exercise && <Goal view={view} rule={exercise} />}
        <RuleWarning view={view} />
        <div className="drawings">
          <Ring view={view} />
          {(!stage || stage.showsDiagram) && <Diagram view={view} />}
        </div>
        <Transport view={view} />
        {!stage && <Inspector view={view} />}
        {(!stage || stage.rows.length > 0) && <Disks view={view} />}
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
