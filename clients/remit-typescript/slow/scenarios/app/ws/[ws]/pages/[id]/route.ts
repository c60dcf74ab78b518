import { authorization } from '@/authorization';
import { readInTransaction } from '@/generated/pages';

export const GET = authorization.handler(async (_, { params }: RouteContext<'/ws/[ws]/pages/[id]'>, authorizer) =>
  Response.json(await readInTransaction(authorizer, (await params).id)),
);
