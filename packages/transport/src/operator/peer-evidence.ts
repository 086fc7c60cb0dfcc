// A server describes its problem with each peer in a text, and released servers send nothing but that text. The
// operator's commands read it to tell a peer that runs from one that may be down.

/**
 * - `reached`: messages go both ways, although the peer may not be ready.
 * - `one way`: the peer runs, but only one of the two reaches the other.
 * - `silent`: the connection is open, but nothing arrives, as from a frozen process.
 * - `none`: nothing shows that the peer runs.
 */
export type PeerEvidence = 'reached' | 'one way' | 'silent' | 'none';

const oneWayProblems = [
  'it does not hear this server',
  'it answers, but has not connected to this server',
  'although it has connected to this server',
];

export function evidenceIn({ problem }: { readonly problem?: string | undefined }): PeerEvidence {
  if (problem === undefined || problem === 'it is not ready') return 'reached';
  // The connection that a peer has opened stays open for a while after that peer has frozen.
  if (problem === 'timed out, although it has connected to this server') return 'silent';
  if (oneWayProblems.some((words) => problem.endsWith(words))) return 'one way';
  return problem === 'it is connected, but silent' ? 'silent' : 'none';
}
