/** Names the stored records and their version (docs/internals/stored-formats.md). */
export const format = 'replica-2';
