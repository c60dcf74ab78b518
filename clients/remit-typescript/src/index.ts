export type { Change, Grant, Revocation } from './changes.js';
export { type Question, Remit } from './client.js';
export { type Code, RemitError } from './errors.js';
export type { Fetch } from './fetch-transport.js';
export type { Link, NewLink, Parents, ResourceDescription } from './links.js';
export type { ColumnType, Comparison, Expression, FilterColumn, ListFilter, TableDescription } from './list-filter.js';
export { ResourceList } from './list.js';
export type {
  CallOptions,
  FilterOptions,
  ListFilterOptions,
  QuestionOptions,
  ReadOptions,
  WhereOptions,
  WriteOptions,
} from './options.js';
export { resource } from './resource.js';
export { type ScopedGroup, scopedName, type ScopedRole } from './scopes.js';
export type { CacheOptions, RemitOptions } from './settings.js';
export { everyone, type Everyone, type Principal, type Subject, type Values } from './subject.js';
