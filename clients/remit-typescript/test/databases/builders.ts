// Knex and Kysely, connected to the shared databases.
import createKnex, { type Knex } from 'knex';
import { type Dialect, Kysely, MysqlDialect, PostgresDialect, SqliteDialect } from 'kysely';
import Database from 'libsql';
import { createPool } from 'mysql2';
import { Pool } from 'pg';
import { createRequire } from 'node:module';

import { untyped } from '../support/nodes.js';
import { shared } from './cases.js';

type Tables = Record<string, Record<string, unknown>>;

// libsql has the API of better-sqlite3, which would have to be compiled.
class KnexLibSql extends createRequire(import.meta.url)('knex/lib/dialects/better-sqlite3') {
  _driver() {
    return Database;
  }
}

/** @param server Its key in the shared file. */
export function builders(server: string): { knex: Knex; kysely: Kysely<Tables> } {
  const [config, dialect] = settingsOf(server);
  return { knex: createKnex(config), kysely: new Kysely({ dialect }) };
}

function settingsOf(server: string): [Knex.Config, Dialect] {
  if (server === 'postgres')
    return [{ client: 'pg', connection: shared.postgres }, new PostgresDialect({ pool: new Pool(shared.postgres) })];
  if (server === 'sqlite') {
    const filename = shared.sqlite.file;
    return [
      { client: untyped(KnexLibSql), connection: { filename }, useNullAsDefault: true },
      new SqliteDialect({ database: untyped(new Database(filename)) }),
    ];
  }
  const { socket: socketPath, user, database } = untyped(shared)[server];
  const connection = { socketPath, user, database, supportBigNumbers: true };
  return [{ client: 'mysql2', connection }, new MysqlDialect({ pool: untyped(createPool(connection)) })];
}
