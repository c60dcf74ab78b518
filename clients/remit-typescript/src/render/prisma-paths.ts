// Prisma filters on a field that holds whole paths.
import { endOf, escapeLike, startBelow } from '../layers.js';
import { chunks, commonPrefix, groupBy } from './lists.js';

interface TextFilter {
  in?: string[];
  startsWith?: string;
  gte?: string;
  lt?: string;
}

/** A `where` filter on one field of a model. */
export type Where<Field extends string> =
  Record<Field, TextFilter> | { OR: Where<Field>[] } | { AND: Where<Field>[] } | { NOT: Where<Field> };

// So the groups add fewer parameters than there are paths, and stay within Prisma's limit on nesting.
const minGroup = 10;
const maxDepth = 5;

const maxRanges = 20;

/** Selects the paths on or below one of the resources, which have no wildcards. */
export function anyOf(field: string, uris: readonly string[], provider: 'postgresql' | 'sqlite'): Where<string> {
  const starts = uris.map(startBelow);
  // startsWith is LIKE, which ignores case in SQLite. Ranges are wrong in most collations of PostgreSQL.
  const below = provider === 'sqlite' ? ranges(field, starts) : trie(field, starts, 0);
  return { OR: [{ [field]: { in: [...uris] } }, ...below] };
}

/**
 * Joins neighbouring ranges into one with gaps, so that a row is compared with a few dozen of them instead of all. That
 * takes no further parameters.
 */
function ranges(field: string, starts: readonly string[]): Where<string>[] {
  const disjoint: string[] = [];
  for (const start of starts.toSorted(byCodePoint)) {
    const previous = disjoint.at(-1);
    if (previous === undefined || !start.startsWith(previous)) disjoint.push(start);
  }
  return chunks(disjoint, Math.ceil(disjoint.length / maxRanges)).map(([first = '/', ...others]) => ({
    AND: [
      { [field]: { gte: first, lt: endOf(others.at(-1) ?? first) } },
      ...others.map((start, i) => ({ NOT: { [field]: { gte: endOf(others[i - 1] ?? first), lt: start } } })),
    ],
  }));
}

/** The order of UTF-8, which differs from JavaScript's for surrogate pairs. */
function byCodePoint(a: string, b: string): number {
  let i = 0;
  while (i < a.length && a[i] === b[i]) i++;
  return (a.codePointAt(i) ?? -1) - (b.codePointAt(i) ?? -1);
}

/** Groups prefixes by their next character, so that a row is compared with a few dozen of them instead of all. */
function trie(field: string, starts: readonly string[], depth: number): Where<string>[] {
  const startsWith = (start: string) => ({ [field]: { startsWith: escapeLike(start) } }); // Prisma escapes nothing
  if (depth === maxDepth) return starts.map(startsWith);
  const at = commonPrefix(starts).length;
  return [...groupBy(starts, (start) => String(start.codePointAt(at))).values()].flatMap((group): Where<string>[] =>
    group.length < minGroup
      ? group.map(startsWith)
      : [{ AND: [startsWith(commonPrefix(group)), { OR: trie(field, group, depth + 1) }] }],
  );
}
