// Reads what Prisma's field references leave out: the names, types and keys in the database.
import { isObject, isString } from '../answer.js';

export interface StoredField {
  readonly column: string;
  /** Such as `Real` for `@db.Real`. */
  readonly nativeType: string | undefined;
  /** The members of its enum that are stored under another name, with that name. */
  readonly mapped: readonly (readonly [member: string, stored: string])[];
}

export interface StoredModel {
  readonly table: string;
  readonly fields: ReadonlyMap<string, StoredField>;
  /** The fields of each unique key. */
  readonly keys: readonly (readonly string[])[];
}

const parsed = new Map<string, ReadonlyMap<string, StoredModel>>();

const property = (value: unknown, name: string) => (isObject(value) ? value[name] : undefined);

/** Returns all models of a model's client, or none if it does not show its schema. Prisma has no public API for that. */
export function schemaOf(model: unknown): ReadonlyMap<string, StoredModel> {
  const text = ['$parent', '_engineConfig', 'inlineSchema'].reduce(property, model);
  if (!isString(text)) return new Map();
  const models = parsed.get(text) ?? parse(text);
  parsed.set(text, models);
  return models;
}

export function storedModel(model: unknown): StoredModel | undefined {
  return schemaOf(model).get(String(property(model, '$name')));
}

function parse(schema: string): Map<string, StoredModel> {
  const text = schema.replaceAll(/("(?:[^"\\\n]|\\.)*")|\/\/.*|\/\*[^]*?\*\//g, '$1');
  const blocks = (kind: string) => {
    const found = text.matchAll(new RegExp(String.raw`^[ \t]*(?:${kind})[ \t]+([^\s{]+)\s*\{(.*?)^[ \t]*\}`, 'gms'));
    return Array.from(found, ([, name = '', body = '']) => [name, body.split('\n').flatMap(parseLine)] as const);
  };
  const enums = new Map(blocks('enum'));
  const models = blocks('model|view').map(([title, lines]): [string, StoredModel] => {
    const fields = lines.filter(isNamed).map(({ name, type, stored, code }): [string, StoredField] => {
      const members = (enums.get(type) ?? []).filter((member) => isNamed(member) && member.stored !== member.name);
      const mapped = members.map((member) => [member.name, member.stored] as const);
      return [name, { column: stored, nativeType: /@\w+\.(\w+)/.exec(code)?.[1], mapped }];
    });
    const keys = lines
      .filter(({ code }) => /@(id|unique)\b/.test(code))
      .map((line) =>
        isNamed(line) ? [line.name] : (/\[(.*?)\]/.exec(line.code)?.[1] ?? '').replaceAll(/\(.*?\)|\s/g, '').split(','),
      );
    return [
      title,
      { table: lines.find(({ name }) => name === '@@map')?.stored ?? title, fields: new Map(fields), keys },
    ];
  });
  return new Map(models);
}

const isNamed = ({ name }: { name: string }) => !name.startsWith('@');

function parseLine(line: string) {
  const [, name, type = ''] = /^\s*(@*[\p{L}\w-]+)\s*([\p{L}\w]*)/u.exec(line) ?? [];
  const literal = /@map\s*\(\s*(?:name\s*:\s*)?("(?:[^"\\]|\\.)*")/.exec(line)?.[1];
  const code = line.replaceAll(/"(?:[^"\\]|\\.)*"/g, '');
  return name ? [{ name, type, stored: literal ? String(JSON.parse(literal)) : name, code }] : [];
}
