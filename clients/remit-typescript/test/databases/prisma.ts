// The real Prisma client, configured as `prisma generate` would, whose CLI takes 200 MB. slow/ tests a generated one.
import { createRequire } from 'node:module';

import { getPrismaClient, type Sql } from '@prisma/client/runtime/client';
import type { Database } from '@remit-io/client/prisma';

import { untyped } from '../support/nodes.js';
import type { Table } from './cases.js';

export type Rows = Record<string, unknown>[];

interface Client {
  $queryRaw(query: Sql): Promise<Rows>;
  $disconnect(): Promise<void>;
  row: {
    fields: Record<string, { name: string; typeName: string; isList: boolean }>;
    findMany(query: object): Promise<Rows>;
  };
}

const require = createRequire(import.meta.url);
const types = { TEXT: 'String', UUID: 'String', INT: 'Int', BOOL: 'Boolean', DECIMAL: 'Decimal' };

/** Returns a client whose model `row` is the table. */
export function prismaClient(provider: Database, adapter: unknown, tableName: string, table: Table): Client {
  const fields = table.columns.map(({ name, type, postgres }) => ({
    name,
    kind: 'scalar',
    type: postgres === 'bigint' ? 'BigInt' : types[type],
    attributes: name === table.primary_key ? ' @id' : type === 'UUID' && provider === 'postgresql' ? '? @db.Uuid' : '?',
  }));
  return clientOf(provider, adapter, { Row: { fields, dbName: tableName } });
}

type Models = Record<string, { dbName: string; fields: Record<'name' | 'kind' | 'type' | 'attributes', string>[] }>;

export function clientOf(provider: Database, adapter: unknown, models: Models, enums = ''): Client {
  const blocks = Object.entries(models).map(
    ([model, { fields, dbName }]) => `
      model ${model} {
        ${fields.map(({ name, type, attributes }) => `${name} ${type}${attributes}`).join('\n')}
        @@map("${dbName}")
      }`,
  );
  const compiler = `@prisma/client/runtime/query_compiler_small_bg.${provider}`;
  const PrismaClient = getPrismaClient({
    previewFeatures: [],
    clientVersion: '',
    engineVersion: '',
    activeProvider: provider,
    inlineSchema: `
      datasource db {
        provider = "${provider}"
      }
      ${enums}
      ${blocks.join('')}`,
    runtimeDataModel: untyped({ models, enums: {}, types: {} }),
    parameterizationSchema: { strings: [], graph: 'AAAA' }, // empty: it serves only the cache of query plans
    compilerWasm: {
      getRuntime: async () => require(`${compiler}.js`),
      getQueryCompilerWasmModule: async () =>
        new WebAssembly.Module(Buffer.from(require(`${compiler}.wasm-base64.js`).wasm, 'base64')),
      importName: './query_compiler_small_bg.js',
    },
  });
  return untyped(new PrismaClient(untyped({ adapter, errorFormat: 'minimal' })));
}
