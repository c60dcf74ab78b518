// The shared cases, which scripts/tests/databases/README.md describes.
import { readFileSync } from 'node:fs';

import type { ColumnType, Expression } from '@remit-io/client';

export type Dialect = 'postgres' | 'mysql' | 'sqlite';

export interface Table {
  primary_key: string;
  columns: { name: string; type: ColumnType; postgres: string }[];
}

interface Case {
  name: string;
  table: string;
  allowed: number[];
}

interface Who {
  principal_id: string;
  actor_id?: string;
}

interface Request extends Who {
  project_name: string;
  acting?: Who;
  groups: string[];
  resource_template: string;
  parent_templates: { resource_uri: string; parent_uri: string }[];
  value_templates: Record<string, string>;
  values: Record<string, string>;
  below: string;
  fixed_columns: Record<string, string>;
  max_values: number;
}

export interface PageCase extends Case {
  request: Request;
  size: number;
}

export interface ColumnCase extends Record<
  'server' | 'title' | 'table' | 'sql' | 'kind' | 'drizzle' | 'prisma' | 'conversion',
  string
> {
  conditions: string[];
  outcomes: Record<string, string>;
}

interface Shared {
  column_types: ColumnCase[];
  remit: { url: string; key: string };
  pages: PageCase[];
  postgres: { host: string; port: number; user: string; database: string };
  mariadb: { socket: string; user: string; database: string };
  mysql: { socket: string; user: string; database: string };
  sqlite: { file: string };
  tables: Record<string, Table>;
  cases: (Case & { filter: Expression; sql: Record<Dialect, { where: string }> })[];
  lists: (Case & { column: string; resources: string[]; closed: string[] })[];
}

const file = process.env.REMIT_TEST_CASES;
if (!file) throw new Error('REMIT_TEST_CASES is not set: run make test-databases at the root of the repository');

export const shared: Shared = JSON.parse(readFileSync(file, 'utf8'));
