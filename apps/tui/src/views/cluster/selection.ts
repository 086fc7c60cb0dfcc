import { buildText } from '@synod/kernel/internal/build-info';
import { clamp } from '../../layout/window.js';
import { latest } from '../../model/latest.js';
import { ledgerServers, registerNodes, type Model } from '../../model/model.js';
import { registerNames, type RegisterName } from '../../model/register-rows.js';
import type { ServerModel } from '../../model/server-model.js';
import type { System, ViewState } from '../view.js';

/** The selected server or token. One cursor runs through the bank's servers, the token servers, and then the tokens. */
export interface Selection {
  readonly cursor: number;
  /** How many servers and tokens can be selected. */
  readonly length: number;
  readonly system: System;
  readonly server: ServerModel | undefined;
  readonly token: RegisterName | undefined;
}

export function selectionOf(model: Model, state: ViewState): Selection {
  const bank = ledgerServers(model);
  const servers = [...bank, ...registerNodes(model)];
  const tokens = tokensOf(model.layout);
  const length = servers.length + tokens.length;
  const cursor = clamp(state.cursor ?? 0, 0, length - 1);
  const system = cursor < bank.length ? 'bank' : 'tokens';
  return { cursor, length, system, server: servers[cursor], token: tokens[cursor - servers.length] };
}

/** The configured tokens, in natural order. */
export const tokensOf = latest((layout: Model['layout']): readonly RegisterName[] => {
  return registerNames(layout).filter(({ token }) => token !== undefined);
});

/** The address and the version of the selected server, or why it does not answer. Empty in the other system's pane. */
export function selectionRemark({ server, system }: Selection, pane: System): string {
  if (!server || system !== pane) return '';
  const { id, address, reason, build, reach } = server;
  const name = id === address ? id : `${id} at ${address}`;
  // A server that does not respond may be in the middle of an upgrade, so its last version is not shown.
  const detail = reach === 'answers' && build ? buildText(build) : reason;
  return detail === '' ? name : `${name}: ${detail}`;
}
