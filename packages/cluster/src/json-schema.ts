import { clusterSchema } from './schema.js';

/** `cluster.schema.json`: what editors and other tools can check without this package. */
export function clusterJsonSchema(): object {
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    ...clusterSchema.jsonSchema,
    title: 'Synod cluster',
    description: 'cluster.yaml: the servers, accounts, registers and tokens',
  };
}
