// Calls the functions of the search guide. It reads a request from each line of its input, and prints a line with the response.
import { createInterface } from 'node:readline';
import { Authorizer, Remit } from '@remit-io/client';
import * as opensearch from './in-opensearch.js';
import * as postgres from './in-postgres.js';
import * as qdrant from './in-qdrant.js';
import { db } from './models.js';
import { pageType } from './types.js';

interface Request {
  call: string;
  login: string;
  size: number;
  offset: number;
}

console.debug = console.error; // Qdrant's client would print a warning among the responses

const words = 'report';
const vector = [1, 0, 0];
const remit = new Remit({ timeoutMs: 60_000 });

async function search({ call, login, size, offset }: Request): Promise<unknown[]> {
  const principal = `user:${login}`;
  const subject = call === 'agent' ? { principal, actor: 'agent:assistant' } : principal;
  const access = new Authorizer(remit, db, subject, { tenant: '/ws/1', waitMs: 60_000 });
  switch (call) {
    case 'postgres text':
      return (await postgres.searchText(access, words, size)).map((page) => page.id);
    case 'postgres nearest':
      return (await postgres.nearestChunks(access, vector, size)).map((chunk) => chunk.text);
    case 'opensearch text':
      return (await opensearch.searchText(access, words, size, offset)).map((page) => page.id);
    case 'opensearch nearest':
      return (await opensearch.nearestPages(access, vector, size, offset)).map((page) => page.id);
    case 'qdrant nearest':
    case 'agent':
      return (await qdrant.nearestChunks(access, vector, size, offset)).map((result) => result.hit.text);
    case 'opensearch unverified': {
      const where = await access.searchFilter(pageType, 'page.read', opensearch.index);
      const query = { knn: { embedding: { vector, k: size, filter: where.query } } };
      const response = await opensearch.client.search({ index: 'pages', body: { query, size } });
      return response.body.hits.hits.map((hit) => hit._source.id);
    }
    case 'qdrant unverified': {
      const where = await access.searchFilter(pageType, 'page.read', qdrant.index);
      const response = await qdrant.client.query('chunks', { query: vector, filter: where.query, limit: size, with_payload: true });
      return response.points.map((point) => (point.payload!.metadata as { page_id: number }).page_id);
    }
  }
  throw new Error(`unknown call ${call}`);
}

for await (const line of createInterface({ input: process.stdin })) {
  const found = await search(JSON.parse(line));
  console.log(JSON.stringify(found.map(String)));
}
