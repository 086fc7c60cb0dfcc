import type { Admission, NodeId, DiskState } from '@synod/kernel';
import { Generation, splitGeneration } from './generation.js';
import type { Hello } from '../gen/synod/peer/v1/peer.js';
import { agreedVersion, linkVersions, showVersions, versionsIn, type VersionRange } from './link-versions.js';

/** The identity that a node presents to its peers. */
export interface LinkIdentity {
  readonly self: NodeId;
  /** The cluster; nodes of different clusters refuse one another. */
  readonly cluster: string;
  /** Hash of the configuration that must be the same on all nodes. */
  readonly fingerprint: string;
  /** The fingerprints of other configurations with which this node can work. */
  readonly alternatives?: readonly string[];
  /** The generation of this node's cluster. The default is that of a cluster that was never restored. */
  readonly generation?: Generation;
  /** Returns the reason to give to a peer that is refused for its fingerprint, in at most 200 characters. */
  readonly explainFingerprint?: (theirs: string, peer: NodeId) => string;
  /** @internal Called each time that a peer is refused because it has another fingerprint. */
  readonly onOtherFingerprint?: () => void;
  /** @internal Called each time that a node with this node's fingerprint is refused because it is not in the list of peers. */
  readonly onUnknownNode?: (node: NodeId) => void;
  /** The link versions that it speaks. Default: all that this release knows. */
  readonly versions?: VersionRange;
}

/**
 * The disk that a node runs on. If several disks claim the same node name, it belongs to the one that was admitted
 * last.
 */
export interface DiskIdentity {
  /** The identity, as 16 hexadecimal digits. It is empty if this kind of node does not identify disks. */
  readonly identity: string;
  /** Rises with every replacement of the node; 0 for its first disk. */
  readonly since: number;
  /** Whether the disk still waits to be accepted as a replacement. */
  readonly waits: boolean;
}

export const nameless: DiskIdentity = { identity: '', since: 0, waits: false };

/**
 * Builds this node's hello to a peer. `address` is this node's own address. If the list of peers is fixed, it is empty
 * unless this node was replaced.
 */
export function helloTo(
  peer: NodeId,
  own: LinkIdentity,
  standing: DiskState,
  place: DiskIdentity = nameless,
  address = '',
): Hello {
  const { self, cluster } = own;
  const fingerprint = own.generation?.appendTo(own.fingerprint) ?? own.fingerprint;
  const { disk, incarnation, recovered, earlier, admission } = standing;
  const { min: version, max: maxVersion } = own.versions ?? linkVersions;
  return {
    ...{ version, maxVersion, cluster, fingerprint, from: self, to: peer },
    ...{ disk, incarnation, recovered, earlier: [...earlier] },
    ...place,
    ...(admission && { identity: admission.identity }),
    address,
    admittedBy: [...(admission?.by ?? [])],
    namedTo: [...(admission?.namedTo ?? [])],
    knownAs: admission?.peerDisks?.get(peer),
    alternatives: own.alternatives?.length ? { values: [...own.alternatives] } : undefined,
  };
}

/** The configurations with which a peer can work. */
export function fingerprintsIn({ fingerprint, alternatives }: Hello): string[] {
  return [splitGeneration(fingerprint).fingerprint, ...(alternatives?.values ?? [])];
}

/** The disk state in a peer's hello. */
export function diskStateIn(hello: Hello): DiskState {
  const { disk, incarnation, recovered, earlier, identity, admittedBy, namedTo = [], knownAs } = hello;
  const standing = { disk, incarnation, recovered, earlier };
  if (admittedBy.length === 0 && namedTo.length === 0) return standing;
  let admission: Admission = { identity, by: admittedBy };
  if (namedTo.length > 0) admission = { ...admission, namedTo };
  if (knownAs !== undefined) admission = { ...admission, peerDisks: new Map([[hello.to, knownAs]]) };
  return { ...standing, admission };
}

/** Why the two nodes cannot work together, in one sentence; undefined if they can. */
export function whyNot(hello: Hello, own: LinkIdentity, comparesGenerations = true): string | undefined {
  const { fingerprint: theirs, generation } = splitGeneration(hello.fingerprint);
  if (hasOtherFingerprint(hello, own)) {
    const explanation = own.explainFingerprint?.(theirs, hello.from);
    return explanation ?? `${own.self} runs with a different configuration than ${hello.from}`;
  }
  const problem = whyNotPeers(hello, own);
  if (problem !== undefined || !comparesGenerations) return problem;
  return (own.generation ?? new Generation()).validate(own.self, hello.from, generation);
}

/** Whether the caller could be a peer of this node, but has no configuration in common with it. */
export function hasOtherFingerprint(hello: Hello, own: LinkIdentity): boolean {
  if (whyNotPeers(hello, own) !== undefined) return false;
  const { fingerprint, alternatives = [] } = own;
  return !fingerprintsIn(hello).some((each) => each === fingerprint || alternatives.includes(each));
}

/** Why the two nodes cannot be peers, whatever their configurations are. */
function whyNotPeers(hello: Hello, own: LinkIdentity): string | undefined {
  const { self, cluster } = own;
  if (agreedVersion(hello, own.versions) === undefined) {
    const [ours, theirs] = [own.versions ?? linkVersions, versionsIn(hello)].map(showVersions);
    return `no link version in common: ${self} speaks ${ours}, ${hello.from} speaks ${theirs}; upgrade the older server`;
  }
  if (hello.cluster !== cluster) return `${self} belongs to cluster '${cluster}', not to '${hello.cluster}'`;
  if (hello.to !== self) return `this is ${self}, not '${hello.to}'`;
  return undefined;
}

/** Whether a peer's own address is `host:port`, and not any other target that gRPC could dial. */
export function isDialable(address: string): boolean {
  const port = Number(/^(?!unix(?:-abstract)?:)(?:[^\s:/[\]]{1,253}|\[[^\s/\]]{2,64}\]):(\d{1,5})$/.exec(address)?.[1]);
  return port > 0 && port <= 65_535;
}
