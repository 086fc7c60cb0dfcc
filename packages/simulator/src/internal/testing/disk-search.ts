// For the tests of other packages in this repository. The published package leaves out all folders named `testing`.
export { DiskSearch } from '../../testing/disk-search/search.js';
export type { Bound, SearchSubject, Servers, World } from '../../testing/disk-search/subject.js';
export type { Records } from '../../lifecycle/subject.js';
