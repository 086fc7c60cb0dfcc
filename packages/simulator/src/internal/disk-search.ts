export { DiskSearch } from '../disk-search/search.js';
export type { Bound, SearchSubject, Servers, World } from '../disk-search/subject.js';
export type { Records } from '../lifecycle/subject.js';
