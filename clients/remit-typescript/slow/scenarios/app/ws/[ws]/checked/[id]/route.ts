import { authorization } from '@/authorization';
import { readPage } from '@/generated/compared';

export const GET = authorization.handler(async (_, { params }: RouteContext<'/ws/[ws]/checked/[id]'>, authorizer) =>
  Response.json(await readPage(authorizer, (await params).id)),
);
