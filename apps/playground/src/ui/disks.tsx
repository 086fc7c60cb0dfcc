import type { NodeId } from '@synod/kernel';
import { useRef, useState, type ReactNode } from 'react';
import { definitionOfRow } from '../lessons/definitions.js';
import { lessons } from '../lessons/lessons.js';
import type { CallView, Item, ServerView } from '../run/records.js';
import { Button, classes, Dialog, Icon } from './controls.js';
import { useSize } from './hooks.js';
import type { Player } from './player.js';
import { Term } from './term.js';
import { TimerButton } from './timers.js';
import { troublesOf, type ViewProps } from './view.js';

/** The widths of the column of names and of an average character, in multiples of the font size. */
const widths = { names: 7, character: 0.56 };
/** A column with fewer characters than this cannot hold an accepted block and its ballot in one line. */
const narrowColumn = 22;
/** With fewer than this, it cannot hold a timer in one line either. */
const crampedColumn = 15;
/** Up to this many accounts, a cell shows all balances. */
const mostBalances = 8;
/** The room that a chip takes besides its text, in characters. */
const chipCharacters = 2;

/** The fields that have two lines, and are shown from their beginning. The others show their latest items. */
function isTall(field: string, isNarrow: boolean): boolean {
  return field === 'Commands' || field.startsWith('Value') || (field === 'Accepted' && isNarrow);
}

/** What each server has on its disk, side by side, and what its latest client has heard. */
export function Disks({ view }: ViewProps): ReactNode {
  const { frame, run, track, cursor, chooseServer, stage, player, lesson } = view;
  const panel = useRef<HTMLElement>(null);
  const { width } = useSize(panel);
  const [opened, open] = useState<NodeId>();
  const { servers, violation } = frame;
  const before = run.recording.frameAt(track.stopBefore(cursor).time);
  const lineLength = Math.floor((width - widths.names) / widths.character / servers.length);
  const isNarrow = lineLength < narrowColumn;
  const fields = stage?.rows ?? Object.keys(servers[0]!.disk.fields);
  const discussed = lesson.moments && lessons[lesson.number - 1]!.rows;
  const rowClasses = (row: string, ...others: (string | false)[]): string =>
    classes(...others, discussed && !discussed.includes(row) && 'undiscussed');
  const columnOf = ({ id, state }: ServerView): string => classes(state, violation?.server === id && 'violator');
  const itemsOf = ({ disk, unwrittenPromise }: ServerView, field: string): readonly Item[] => {
    if (field === 'Promised' && unwrittenPromise) return [{ text: `${unwrittenPromise} in memory` }];
    const items = disk.fields[field]!;
    return stage ? items.map((item) => ({ ...item, text: item.beginnerText ?? item.text })) : items;
  };
  const openedServer = servers.find(({ id }) => id === opened);
  return (
    <section
      ref={panel}
      className={classes('panel disks', isNarrow && 'narrow', lineLength < crampedColumn && 'cramped')}
    >
      <table aria-label="What is on each disk">
        <thead>
          <tr>
            <th scope="col">On disk</th>
            {servers.map((server) => (
              <th key={server.id} scope="col" className={columnOf(server)}>
                <button
                  type="button"
                  title={`Show all of ${server.id}`}
                  aria-label={`Show all of ${server.id} ${statusOf(server).text}`.trim()}
                  onClick={() => {
                    chooseServer(server.id);
                    open(server.id);
                  }}
                >
                  <strong>{server.id}</strong> <span className={statusOf(server).kind}>{statusOf(server).text}</span>
                  <Icon name="list" />
                </button>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {fields.map((field) => (
            <tr key={field} className={rowClasses(field, isTall(field, isNarrow) && 'tall')}>
              <RowName row={field} />
              {servers.map((server, index) => (
                <td key={server.id} className={columnOf(server)} data-cell={`${server.id} ${field}`}>
                  <Cell
                    field={field}
                    items={itemsOf(server, field)}
                    earlier={itemsOf(before.servers[index]!, field)}
                    room={lineLength * (isTall(field, isNarrow) ? 2 : 1)}
                  />
                </td>
              ))}
            </tr>
          ))}
          {!stage && (
            <tr className={rowClasses('Next timer', 'timers')}>
              <RowName row="Next timer" />
              {servers.map((server) => (
                <td key={server.id} className={columnOf(server)} data-cell={`${server.id} Next timer`}>
                  <TimerButton view={view} server={server} />
                </td>
              ))}
            </tr>
          )}
          {!stage && (
            <tr className={rowClasses('Client', 'tall clients')}>
              <RowName row="Client" />
              {servers.map((server) => (
                <td key={server.id} className={columnOf(server)} data-cell={`${server.id} Client`}>
                  <div onClick={() => open(server.id)}>
                    {server.calls.length > 0 && <Call call={server.calls.at(-1)!} />}
                  </div>
                </td>
              ))}
            </tr>
          )}
        </tbody>
      </table>
      {openedServer && <ServerDialog player={player} server={openedServer} onClose={() => open(undefined)} />}
    </section>
  );
}

function RowName({ row }: { readonly row: string }): ReactNode {
  return (
    <th scope="row">
      <Term definition={definitionOfRow(row)}>{row}</Term>
    </th>
  );
}

function statusOf(server: ServerView): { readonly kind: 'trouble' | 'writing' | 'role'; readonly text: string } {
  const troubles = troublesOf(server);
  // A paused leader still believes that it leads.
  const belief = server.role === 'leader' ? [server.role] : [];
  if (troubles.length > 0) return { kind: 'trouble', text: [...belief, ...troubles].join(', ') };
  return server.isWriting ? { kind: 'writing', text: 'writing …' } : { kind: 'role', text: server.role };
}

interface ChipsProps {
  readonly field: string;
  readonly items: readonly Item[];
  /** The same field one step ago, so that what is new can be marked. */
  readonly earlier: readonly Item[];
  /** In characters. */
  readonly room: number;
}

function Cell(props: ChipsProps): ReactNode {
  if (props.items.length === 0) return <div className="none">–</div>;
  return props.field === 'Balances' ? <Balances {...props} /> : <Chips {...props} />;
}

/** If a file has opened many accounts, the server's own accounts come first, and the rest is counted. */
function Balances({ items, earlier }: ChipsProps): ReactNode {
  const ownFirst = items.toSorted((a, b) => Number(b.isEmphasised) - Number(a.isEmphasised));
  const shown = items.length <= mostBalances ? items : ownFirst.slice(0, mostBalances - 1);
  const isNew = ({ text }: Item): boolean => !earlier.some((before) => before.text === text);
  return (
    <div className="plain" title={items.map(({ text }) => text).join(', ')}>
      {shown.map((item) => (
        <span key={item.text} className={classes('chip', item.isEmphasised && 'own', isNew(item) && 'new')}>
          {item.text}
        </span>
      ))}
      {shown.length < items.length && <span className="more">+{items.length - shown.length}</span>}
    </div>
  );
}

function Chips({ items, earlier, room }: ChipsProps): ReactNode {
  const first = firstThatFits(items, room);
  return (
    <div>
      {first > 0 && <span className="more">+{first}</span>}
      {items.slice(first).map(({ text, detail, isEmphasised }, index) => (
        <span
          key={first + index}
          className={classes('chip', isEmphasised && 'own', earlier[first + index]?.text !== text && 'new')}
          title={detail ?? text}
        >
          {text}
        </span>
      ))}
    </div>
  );
}

/** The index from which the last items fit into the room. The very last is always shown. */
function firstThatFits(items: readonly Item[], room: number): number {
  const counterCharacters = 3;
  let first = items.length - 1;
  let used = items[first]!.text.length + chipCharacters;
  while (first > 0) {
    used += items[first - 1]!.text.length + chipCharacters;
    if (used + (first > 1 ? counterCharacters : 0) > room) break;
    first--;
  }
  return first;
}

function Call({ call: { request, outcome, answer } }: { readonly call: CallView }): ReactNode {
  return (
    <span className={classes('call', outcome)} title={`${request}: ${answer}`}>
      <b>{request}</b> <span>{answer}</span>
    </span>
  );
}

interface ServerDialogProps {
  readonly player: Player;
  readonly server: ServerView;
  readonly onClose: () => void;
}

function ServerDialog({ player, server, onClose }: ServerDialogProps): ReactNode {
  return (
    <Dialog title={`${server.id}: its disk and its clients`} onClose={onClose}>
      <dl className="listing">
        {Object.entries(server.disk.fields).map(([field, items]) => (
          <div key={field}>
            <dt>{field}</dt>
            <dd>
              {items.length === 0 && '–'}
              {items.map(({ text, detail, withdrawal }, index) => (
                <p key={index}>
                  {text} <span>{detail}</span>
                  {withdrawal && <Button onPress={() => player.act(withdrawal)}>Withdraw</Button>}
                </p>
              ))}
            </dd>
          </div>
        ))}
        <div>
          <dt>Clients</dt>
          <dd>
            {server.calls.length === 0 && '–'}
            {server.calls.map((call, index) => (
              <p key={index}>
                <Call call={call} />
              </p>
            ))}
          </dd>
        </div>
      </dl>
    </Dialog>
  );
}
