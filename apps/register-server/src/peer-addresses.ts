import type { Replacement } from '@synod/register';
import { nodesIn, type Layout, type LayoutNode } from '@synod/register/internal/layouts';
import type { Instruments } from '@synod/server';

/** Tells the links where the nodes are, going by the latest layout and the replacements. */
export class PeerAddresses {
  readonly #members: Instruments['members'];
  #layout: Layout | undefined;
  #replacements: readonly Replacement[] = [];

  constructor(members: Instruments['members']) {
    this.#members = members;
  }

  setLayout(layout: Layout): void {
    this.#layout = layout;
    this.#update();
  }

  setReplacements(replacements: readonly Replacement[]): void {
    this.#replacements = replacements;
    this.#update();
  }

  #update(): void {
    const nodes = this.#layout && nodesIn(this.#layout, this.#layout.previous);
    if (nodes) this.#members.setPeers(nodes.map((node) => ({ id: node.id, address: this.#addressOf(node) })));
    // The links forget the replacement of a node that is removed, and need it again when the node is added.
    for (const { node, version, disk, address } of this.#replacements) {
      const isListed = nodes?.some(({ id }) => id === node) ?? true;
      if (isListed) this.#members.setMember(node, { since: version, disk, address });
    }
  }

  /** The address in a layout that is older than a replacement is that of the former disk, which must not be dialled. */
  #addressOf({ id, address, disk }: LayoutNode): string {
    const replacement = this.#replacements.find(({ node }) => node === id);
    return replacement && replacement.disk !== disk ? replacement.address : address;
  }
}
