// The decisions that an authorizer remembers.
import type { Question } from './client.js';
import { type Parents, parentsField } from './links.js';
import { type Subject, subjectFields, uri, type Values, valueText } from './subject.js';

/** What a check is about. The checks of several permissions on one row share it. */
export interface Target {
  readonly resource: string;
  readonly parents?: Parents | undefined;
  readonly values?: Values | undefined;
}

export function questionOf(subject: Subject, permission: string, { resource, parents, values }: Target): Question {
  return { subject, permission, resource, parents, values };
}

/** Bounds the memory of an authorizer in a batch job. */
const maxDecisions = 100_000;

export class Decisions {
  readonly #byTarget = new Map<string, Map<string, boolean>>();
  #count = 0;

  get isFull(): boolean {
    return Math.max(this.#count, this.#byTarget.size) > maxDecisions;
  }

  /** @param ofTarget A result of `of`. */
  remember(ofTarget: Map<string, boolean>, permission: string, allowed: boolean): void {
    if (!ofTarget.has(permission)) this.#count++;
    ofTarget.set(permission, allowed);
  }

  /**
   * Returns the decisions by permission. Equal checks get the same map. It throws if the check is invalid.
   *
   * @param isShadow Keeps the decisions for shadow mode apart, because they may be stale.
   */
  of(isShadow: boolean, subject: Subject, target: Target): Map<string, boolean> {
    const key = keyOf(isShadow, subject, target);
    let decisions = this.#byTarget.get(key);
    if (!decisions) {
      decisions = new Map();
      this.#byTarget.set(key, decisions);
    }
    return decisions;
  }
}

/** Every text follows its length, so that different checks never have the same key. It costs less than JSON. */
function keyOf(isShadow: boolean, subject: Subject, { resource, parents, values = {} }: Target): string {
  const links = parentsField(parents).parents ?? [];
  const path = uri(resource);
  const isName = typeof subject === 'string';
  const who = isName ? subject : JSON.stringify(subjectFields(subject, undefined));
  const parts = [Number(isShadow), Number(isName), who.length, who, path.length, path, links.length];
  for (const { resource_uri: child = '', parent_uri: parent } of links)
    parts.push(child.length, child, parent.length, parent);
  for (const name of Object.keys(values)) {
    const value = values[name];
    if (value === undefined || value === null) continue;
    const text = valueText(name, value);
    parts.push(name.length, name, text.length, text);
  }
  return parts.join();
}
