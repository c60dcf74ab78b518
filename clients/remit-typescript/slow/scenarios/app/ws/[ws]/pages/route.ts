import { authorization } from '@/authorization';
import { listPages } from '@/generated/pages';

export const GET = authorization.handler(async (_request, _context, authorizer) =>
  Response.json(await listPages(authorizer)),
);
