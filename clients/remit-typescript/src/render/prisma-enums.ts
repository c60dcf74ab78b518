// With `@map`, a check gets the name of an enum's member, and SQL compares what is stored.
import { unsupportedFilter } from '../list-filter.js';
import type { Database } from './condition.js';
import type { Piece } from './dialect.js';
import { type ColumnOptions, columnName } from './names.js';
import { schemaOf, type StoredField, storedModel } from './prisma-schema.js';

/** Replaces each column that has a mapped enum with the names of its members. */
export function withMemberNames(
  pieces: readonly Piece[],
  provider: Database,
  models: readonly object[],
  options: ColumnOptions,
): Piece[] {
  const given = [models].flat().map((model) => {
    const found = storedModel(model);
    if (found) return found;
    throw unsupportedFilter('cannot read the schema of a model: expected models such as [prisma.document]');
  });
  const all = [...schemaOf([models].flat()[0]).values()];
  const cast = provider === 'postgresql' ? '::text' : '';
  return pieces.flatMap((piece): Piece[] => {
    if (typeof piece === 'string' || !('column' in piece)) return [piece];
    const [name = '', qualifier] = columnName(piece.column, options).split('.').toReversed();
    const named = all.filter(({ table }) => table === qualifier); // otherwise, it is an alias
    const mapped = mappingOf(
      (named.length > 0 ? named : given).flatMap(({ fields }) => [...fields.values()]),
      name,
    );
    if (mapped.length === 0) return [piece];
    const branches = mapped.flatMap(([member, value]) => [' WHEN ', { value }, ` THEN '${member}'`]);
    return ['(CASE ', piece, cast, ...branches, ' ELSE ', piece, cast, ' END)'];
  });
}

function mappingOf(fields: readonly StoredField[], name: string): StoredField['mapped'] {
  const [first, ...others] = fields.filter(({ column }) => column.toLowerCase() === name.toLowerCase());
  if (!first)
    throw unsupportedFilter(
      `none of the models has the column ${name}: use its name in the database, and pass the models of all tables`,
    );
  if (others.every(({ mapped }) => JSON.stringify(mapped) === JSON.stringify(first.mapped))) return first.mapped;
  throw unsupportedFilter(`the models have different enums in their columns ${name}: qualify it with the table's name`);
}
