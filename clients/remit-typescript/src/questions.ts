// The three calls that answer with yes or no, and how long lists are split for them.
import { type Answer, errorOf, field, isBoolean, isObject, isObjects, isStrings, unexpected } from './answer.js';
import { numbered } from './errors.js';
import type { SubjectFields } from './subject.js';
import { byteLength } from './text.js';

const maxQuestions = 1000;
const maxTexts = 10_000;
const maxBytes = (1 << 20) - 1024; // the rest is for the project and the token
/** As in `\u001f`. */
const maxBytesPerCharacter = 6;
/** As for `false,`. Quotes and brackets take less. */
const maxPunctuationBytes = 6;

export interface QuestionFields extends SubjectFields {
  permission: string;
  resource_uri: string;
  expected?: boolean;
}

/** A question with its place in the caller's list. */
export interface Asked {
  readonly place: number;
  readonly fields: QuestionFields;
}

export type Part = readonly [Asked, ...Asked[]];

export interface Method {
  readonly path: string;
  /** What a question adds to a request that has others already. */
  added(question: QuestionFields): unknown;
  body(part: Part): object;
  /** Yes or no for each question of the part. */
  read(answer: Answer, part: Part): boolean[];
}

export const check: Method = {
  path: 'permissions-service/v1/permissions/check',
  added: (question) => question,
  body([{ fields }]) {
    const { permission, resource_uri, ...subject } = fields;
    return { permissions: [permission], resource_uris: [resource_uri], ...subject };
  },
  read: (answer) => [field(answer, 'passed', isBoolean)],
};

export const batchCheck: Method = {
  path: 'access-service/v1/batch-check',
  added: (question) => question,
  body: (part) => ({ checks: part.map(({ fields }) => fields) }),
  read(answer, part) {
    const results = field(answer, 'results', isObjects);
    if (results.length !== part.length) throw unexpected(`got ${results.length} results for ${part.length} checks`);
    return part.map(({ place }, i) => {
      const result = results[i] ?? {};
      if (result.error)
        throw numbered(errorOf(result) ?? unexpected('the response contains an unknown error'), 'question', place);
      return field(result, 'allowed', isBoolean);
    });
  },
};

export const filter: Method = {
  path: 'access-service/v1/filter',
  added: (question) => question.resource_uri,
  body(part) {
    const { resource_uri: _, ...shared } = part[0].fields;
    return { ...shared, resource_uris: part.map(({ fields }) => fields.resource_uri) };
  },
  read(answer, part) {
    const allowed = field(answer, 'resource_uris', isStrings);
    let found = 0;
    const results = part.map(({ fields }) => {
      if (allowed[found] !== fields.resource_uri) return false;
      found++;
      return true;
    });
    if (found < allowed.length) throw unexpected('the response contains resources that were not in the request');
    return results;
  },
};

/** Splits questions into requests that a node takes. */
export function inParts(questions: readonly Asked[], method: Method): Part[] {
  if (surelyFits(questions)) return [questions];
  const parts: [Asked, ...Asked[]][] = [];
  let size = { texts: 0, bytes: 0 };
  for (const question of questions) {
    const part = parts.at(-1);
    if (part && part.length < maxQuestions) {
      const added = sizeOf(method.added(question.fields));
      size = { texts: size.texts + added.texts, bytes: size.bytes + added.bytes };
      if (size.texts <= maxTexts && size.bytes <= maxBytes) {
        part.push(question);
        continue;
      }
    }
    parts.push([question]);
    // Every part of a filter needs all of its parents, so smaller parts would not help.
    size = sizeOf(method === filter ? { ...question.fields, parents: undefined } : question.fields);
  }
  return parts;
}

interface Size {
  texts: number;
  bytes: number;
}

/** Spares most lists the cost of serializing each question just to measure it. */
function surelyFits(questions: readonly Asked[]): questions is Part {
  if (questions.length === 1) return true; // it cannot be split
  if (questions.length === 0 || questions.length > maxQuestions) return false;
  const bound = { texts: 0, bytes: 0 };
  for (const { fields } of questions) {
    if (!addUpperBound(bound, fields) || bound.texts > maxTexts || bound.bytes > maxBytes) return false;
  }
  return true;
}

/** Returns false if it does not know a value's size. */
function addUpperBound(size: Size, value: unknown): boolean {
  size.bytes += maxPunctuationBytes;
  if (typeof value === 'boolean') return true;
  if (typeof value === 'string') {
    size.texts++;
    size.bytes += maxBytesPerCharacter * value.length;
    return true;
  }
  if (Array.isArray(value)) return value.every((item) => addUpperBound(size, item));
  if (!isObject(value)) return false;
  for (const name in value) {
    if (!addUpperBound(size, name) || !addUpperBound(size, value[name])) return false;
  }
  return true;
}

/** It counts the names of fields as texts too, which is on the safe side. */
function sizeOf(value: unknown): Size {
  const json = JSON.stringify(value);
  let quotes = 0;
  for (let at = json.indexOf('"'); at >= 0; at = json.indexOf('"', at + 1)) quotes++;
  return { texts: (quotes + 1) >> 1, bytes: byteLength(json) + 1 };
}
