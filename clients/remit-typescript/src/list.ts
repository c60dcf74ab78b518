import { canonical, closedAbove, problemOf, segments, valid } from './resource.js';

/** Patterns by their segments, so that a lookup does not depend on their number. */
interface Trie {
  /** Whether a pattern ends here. */
  isEnd: boolean;
  readonly children: Map<string, Trie>;
}

/** The resources on which a subject has a permission. */
export class ResourceList {
  /** The subject has the permission on and below these resources. A `*` segment matches any single segment. */
  readonly resources: readonly string[];
  /** The closed resources. Inside one of them, only entries of `resources` that start with it apply. */
  readonly closed: readonly string[];
  readonly #closed: ReadonlySet<string>;
  /** Built on first use, since most lists are only rendered as SQL. */
  #trie: Trie | undefined;

  /** Lists normally come from `Remit.where`. Use the constructor to restore one that you stored as JSON. */
  constructor(resources: readonly string[], closed: readonly string[]) {
    this.resources = resources.map((uri) => valid(uri, 'pattern'));
    this.#closed = new Set(closed.map((uri) => valid(uri, 'resource')));
    this.closed = [...this.#closed];
  }

  /** Returns whether the subject has the permission on a resource. An invalid resource is never covered. */
  covers(resource: string): boolean {
    if (typeof resource !== 'string' || problemOf(resource, 'resource')) return false;
    const uri = canonical(resource);
    // In a closed resource, only the patterns that begin with it count.
    const [nearestClosed = '/'] = closedAbove(uri, this.#closed);
    const start = segments(nearestClosed);
    this.#trie ??= trieOf(this.resources);
    let trie: Trie | undefined = this.#trie;
    for (const name of start) trie = trie?.children.get(name);
    return matches(trie, segments(uri), start.length);
  }
}

function trieOf(patterns: readonly string[]): Trie {
  const root: Trie = { isEnd: false, children: new Map() };
  for (const pattern of patterns) {
    let trie = root;
    for (const name of segments(pattern)) {
      const child = trie.children.get(name) ?? { isEnd: false, children: new Map() };
      trie.children.set(name, child);
      trie = child;
    }
    trie.isEnd = true;
  }
  return root;
}

/** Returns whether a pattern covers the names from a position on. */
function matches(trie: Trie | undefined, names: readonly string[], position: number): boolean {
  if (!trie) return false;
  if (trie.isEnd) return true;
  const name = names[position];
  if (name === undefined) return false;
  return matches(trie.children.get(name), names, position + 1) || matches(trie.children.get('*'), names, position + 1);
}
