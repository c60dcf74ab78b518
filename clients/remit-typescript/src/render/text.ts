// Combines SQL conditions. Each result can be an operand of AND without parentheses.
import { chunks } from './lists.js';

/** Skips empty conditions. */
export function and(...conditions: string[]): string {
  return conditions.filter((condition) => condition !== '').join(' AND ');
}

/** Nests long lists, because each operand adds a level to an expression, and SQLite allows 1,000. */
export function or(conditions: readonly string[]): string {
  const most = 100;
  if (conditions.length > most) return or(chunks(conditions, most).map(or));
  const text = conditions.join(' OR ');
  return conditions.length === 1 ? text : `(${text})`;
}

/** It is false for NULL. Unlike NOT IN, it is hashed by PostgreSQL 14. */
export function not(condition: string): string {
  return `${parenthesized(condition)} IS FALSE`;
}

export function parenthesized(condition: string): string {
  for (let i = 0, depth = 0; i < condition.length - 1; i++) {
    if (condition[i] === '(') depth++;
    if (condition[i] === ')') depth--;
    if (depth === 0) return `(${condition})`;
  }
  return condition;
}

export function oneOf(left: string, items: readonly string[]): string {
  return items.length === 1 ? `${left} = ${items[0]}` : `${left} IN (${items.join(', ')})`;
}
