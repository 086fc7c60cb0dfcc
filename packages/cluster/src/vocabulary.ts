/** The words of a `cluster.yaml`, for who does not read one: this loads neither YAML nor schema. */
export { addressPattern } from './address.js';
export { quote } from './config-error.js';
export { tlsFilesOf } from './tls-files.js';
