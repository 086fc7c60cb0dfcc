import type { Item, RegisterMessage } from './messages.js';

/** A description names at most this many of a message's registers, and only counts the rest. */
const named = 3;

/**
 * A short description of a message's subject. For `read`, `write`, `copy` and their replies, it includes request
 * numbers, by which a reader can match a reply to its request.
 */
export function subjectOf(message: RegisterMessage): string {
  switch (message.type) {
    case 'read':
    case 'value':
    case 'write':
    case 'ack':
      return subjectOfList(message.items);
    case 'copy':
    case 'page':
      return `request ${message.request.number}`;
    case 'introduce':
    case 'acquainted':
      return `disk ${message.identity}`;
    case 'configuration':
      return message.replacements.map(({ node, disk }) => `${node} on disk ${disk}`).join(', ') || 'no replacements';
  }
}

export function subjectOfList(items: readonly Item[]): string {
  const texts = items.slice(0, named).map(({ key, number }) => `${key}, request ${number}`);
  if (items.length > named) texts.push(`${items.length - named} more`);
  return texts.join('; ');
}
