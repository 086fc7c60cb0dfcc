/** Names the stored records and their version (docs/reference/formats.md). */
export const format = 'replica-2';
