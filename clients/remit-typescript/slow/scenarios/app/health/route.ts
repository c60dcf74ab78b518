import { pool } from '@/generated/pages';

export async function GET(): Promise<Response> {
  return Response.json((await pool.query('SELECT 1')).rows);
}
