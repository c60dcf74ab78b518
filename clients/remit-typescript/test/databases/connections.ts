import { createClient } from '@libsql/client';
import { PrismaLibSql } from '@prisma/adapter-libsql';
import { PrismaMariaDb } from '@prisma/adapter-mariadb';
import { PrismaPg } from '@prisma/adapter-pg';
import type { Database, Parameter } from '@remit-io/client/sql';
import { sql, type SQL, type Table as DrizzleTable } from 'drizzle-orm';
import { drizzle as drizzleSQLite } from 'drizzle-orm/libsql';
import * as mysqlCore from 'drizzle-orm/mysql-core';
import { drizzle as drizzleMySQL } from 'drizzle-orm/mysql2';
import { drizzle as drizzlePostgres } from 'drizzle-orm/node-postgres';
import * as pgCore from 'drizzle-orm/pg-core';
import * as sqliteCore from 'drizzle-orm/sqlite-core';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { Client } from 'pg';

import { type Dialect, shared, type Table } from './cases.js';
import type { Rows } from './prisma.js';

/** One table in one database, through its driver, Drizzle and Prisma. */
interface Connection {
  dialect: Dialect;
  database: Database;
  query(text: string, values?: Parameter[]): Promise<Rows>;
  schema: DrizzleTable;
  select(where: SQL): Promise<Rows>;
  orm: unknown;
  adapter: unknown;
  /** Selects a column. Text gets a collation that compares byte for byte. */
  exact(column: Table['columns'][number]): string;
  close(): Promise<void> | void;
}

// The renderer takes only names from a Drizzle schema, so all columns can be declared as text.
const columnsOf = <T>({ columns }: Table, text: (name: string) => T) =>
  Object.fromEntries(columns.map(({ name }) => [name, text(name)]));
const keyOf = ({ primary_key }: Table) => ({ [primary_key]: sql.raw(primary_key) });

export async function postgres(tableName: string, table: Table): Promise<Connection> {
  const client = new Client(shared.postgres);
  await client.connect();
  const schema = pgCore.pgTable(
    tableName,
    columnsOf(table, (name) => pgCore.text(name)),
  );
  return {
    dialect: 'postgres',
    database: 'postgresql',
    query: async (text, values) => (await client.query(text, values)).rows,
    schema,
    select: (where) => drizzlePostgres(client).select(keyOf(table)).from(schema).where(where),
    orm: drizzlePostgres(client),
    adapter: new PrismaPg(shared.postgres),
    // Prisma's Int is an integer by default. A smallint would reject larger parameters.
    exact: (c) =>
      `"${c.name}"::${c.type === 'TEXT' ? 'text COLLATE "en-US-x-icu"' : c.postgres.replace('smallint', 'integer')}`,
    close: () => client.end(),
  };
}

export const mariadb = (tableName: string, table: Table) => mysql(tableName, table, 'mariadb');

export async function mysql(
  tableName: string,
  table: Table,
  server: 'mariadb' | 'mysql' = 'mysql',
): Promise<Connection> {
  const { socket: socketPath, user, database } = shared[server];
  const noPad = server === 'mysql' ? 'utf8mb4_0900_bin' : 'utf8mb4_nopad_bin';
  const client = await createConnection({ socketPath, user, database, supportBigNumbers: true });
  const schema = mysqlCore.mysqlTable(
    tableName,
    columnsOf(table, (name) => mysqlCore.text(name)),
  );
  return {
    dialect: 'mysql',
    database: 'mysql',
    // This prepares the statement, whereas Drizzle has the driver insert the parameters.
    query: async (text, values) => (await client.execute<RowDataPacket[]>(text, values))[0],
    schema,
    select: (where) => drizzleMySQL(client).select(keyOf(table)).from(schema).where(where),
    orm: drizzleMySQL(client),
    adapter: new PrismaMariaDb({ socketPath, user, database, connectionLimit: 1 }),
    exact: ({ name, type }) =>
      type === 'TEXT' ? `CONVERT(\`${name}\` USING utf8mb4) COLLATE ${noPad} AS \`${name}\`` : `\`${name}\``,
    close: () => client.end(),
  };
}

export async function sqlite(tableName: string, table: Table): Promise<Connection> {
  const url = `file:${shared.sqlite.file}`;
  const client = createClient({ url });
  const schema = sqliteCore.sqliteTable(
    tableName,
    columnsOf(table, (name) => sqliteCore.text(name)),
  );
  return {
    dialect: 'sqlite',
    database: 'sqlite',
    query: async (text, values) => (await client.execute(text, values)).rows,
    schema,
    select: (where) => drizzleSQLite(client).select(keyOf(table)).from(schema).where(where),
    orm: drizzleSQLite(client),
    adapter: new PrismaLibSql({ url }),
    exact: ({ name }) => `\`${name}\``, // CREATE TABLE AS drops collations
    close: () => client.close(),
  };
}
