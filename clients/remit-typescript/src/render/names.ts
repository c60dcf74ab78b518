import { invalid, type RemitError } from '../errors.js';
import { quote } from '../text.js';
import type { Database } from './condition.js';

export interface ColumnOptions {
  /** The columns whose names differ from those in the templates, such as `{ folderId: 'd.folder_id' }`. */
  columns?: Readonly<Record<string, string>> | undefined;
}

export function columnName(name: string, { columns = {} }: ColumnOptions): string {
  return (Object.hasOwn(columns, name) && columns[name]) || name;
}

/** Quotes a column's name. SQLite gets backticks, because it reads an unknown "name" as a string. */
export function identifier(name: string, database: Database, options: ColumnOptions): string {
  const mark = database === 'postgresql' ? '"' : '`';
  const parts = columnName(name, options).split('.');
  return parts.map((part) => mark + part.replaceAll(mark, mark + mark) + mark).join('.');
}

export function unknownColumn(name: string, known: readonly string[]): RemitError {
  const message = `the templates have the unknown column ${quote(name)}: expected one of ${known.join(', ')}`;
  return invalid('UNKNOWN_COLUMN', message, { column: name });
}
