import type { NodeId } from '@synod/kernel';
import { useState, type ReactNode } from 'react';
import type { CallView, Item, ServerView } from '../run/records.js';
import { classes, Dialog, Icon } from './controls.js';
import { troublesOf, type ViewProps } from './view.js';

/** About how many characters fit into one line of all columns together. */
const charactersPerRow = 128;
/** The room that a chip takes besides its text, in characters. */
const chipCharacters = 2;

/** The fields that have two lines, and are shown from their beginning. The others show their latest items. */
function isTall(field: string): boolean {
  return field === 'Balances' || field === 'Commands' || field.startsWith('Value');
}

/** What each server has on its disk, side by side, and what its latest client has heard. */
export function Disks({ view }: ViewProps): ReactNode {
  const { frame, run, track, cursor, chooseServer } = view;
  const [opened, open] = useState<NodeId>();
  const { servers, violation } = frame;
  const before = run.recording.frameAt(track.stopBefore(cursor).time);
  const lineLength = Math.floor(charactersPerRow / servers.length);
  const columnOf = ({ id, state }: ServerView): string => classes(state, violation?.server === id && 'violator');
  const openedServer = servers.find(({ id }) => id === opened);
  return (
    <section className="panel disks">
      <table aria-label="What is on each disk">
        <thead>
          <tr>
            <th scope="col">On disk</th>
            {servers.map((server) => (
              <th key={server.id} scope="col" className={columnOf(server)}>
                <button
                  type="button"
                  title={`Show all of ${server.id}`}
                  aria-label={`Show all of ${server.id}`}
                  onClick={() => {
                    chooseServer(server.id);
                    open(server.id);
                  }}
                >
                  <strong>{server.id}</strong>
                  <Status server={server} />
                  <Icon name="list" />
                </button>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {Object.keys(servers[0]!.disk.fields).map((field) => (
            <tr key={field} className={isTall(field) ? 'tall' : undefined}>
              <th scope="row">{field}</th>
              {servers.map((server, index) => (
                <td key={server.id} className={columnOf(server)} data-cell={`${server.id} ${field}`}>
                  <Cell
                    field={field}
                    items={server.disk.fields[field]!}
                    earlier={before.servers[index]!.disk.fields[field]!}
                    room={lineLength * (isTall(field) ? 2 : 1)}
                  />
                </td>
              ))}
            </tr>
          ))}
          <tr className="tall clients">
            <th scope="row">Client</th>
            {servers.map((server) => (
              <td key={server.id} className={columnOf(server)} data-cell={`${server.id} Client`}>
                <div onClick={() => open(server.id)}>
                  {server.calls.length > 0 && <Call call={server.calls.at(-1)!} />}
                </div>
              </td>
            ))}
          </tr>
        </tbody>
      </table>
      {openedServer && <ServerDialog server={openedServer} onClose={() => open(undefined)} />}
    </section>
  );
}

function Status({ server }: { readonly server: ServerView }): ReactNode {
  const troubles = troublesOf(server);
  if (troubles.length > 0) return <span className="trouble">{troubles.join(', ')}</span>;
  return server.isWriting ? <span className="writing">writing …</span> : <span>{server.role}</span>;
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

/** If they do not all fit into their two lines, the server's own accounts come first, and the rest is counted. */
function Balances({ items, earlier, room }: ChipsProps): ReactNode {
  const widest = Math.max(...items.map(({ text }) => text.length)) + chipCharacters;
  const places = 2 * Math.max(1, Math.floor(room / 2 / widest));
  const ownFirst = items.toSorted((a, b) => Number(b.isEmphasised) - Number(a.isEmphasised));
  const shown = items.length <= places ? items : ownFirst.slice(0, places - 1);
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

function ServerDialog({ server, onClose }: { readonly server: ServerView; readonly onClose: () => void }): ReactNode {
  return (
    <Dialog title={`${server.id}: its disk and its clients`} onClose={onClose}>
      <dl className="listing">
        {Object.entries(server.disk.fields).map(([field, items]) => (
          <div key={field}>
            <dt>{field}</dt>
            <dd>
              {items.length === 0 && '–'}
              {items.map(({ text, detail }, index) => (
                <p key={index}>
                  {text} <span>{detail}</span>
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
