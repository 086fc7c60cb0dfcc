import type { Context } from '@synod/paxos/multi';

/**
 * Returns a warning for each option that has no effect, because the membership stored on this disk overrides it. The
 * options of an instance (a server with `discover`) are not checked.
 */
export function overridden({ self, options, identity }: Context): string[] {
  const { founders, join, replacement } = options;
  if (options.instance) return [];
  const member = identity.selfIn(identity.config);
  const isLearner = member?.role === 'learner';
  const sentences = [
    founders.length > 0 &&
      !replacement &&
      identity.founders === '' &&
      !member?.replaces &&
      `\`servers\` does not create a new cluster, because this disk holds data of a cluster that ${self} has joined. A new cluster needs a new data directory`,
    replacement &&
      member?.replaces === false &&
      `\`replacement\` has no effect, because this disk is that of the member ${self}. A replacement needs a new data directory`,
    join &&
      member &&
      join.learner !== isLearner &&
      `\`learner\` has no effect, because ${self} is a ${isLearner ? 'learner' : 'voter'} already. \`synod cluster add\` changes its role`,
    join &&
      member &&
      join.address !== member.address &&
      `\`address\` is not recorded: the cluster has ${self} at ${member.address}. \`synod cluster replace ${self} ${join.address}\` changes that`,
  ];
  return sentences.filter((sentence) => typeof sentence === 'string');
}
