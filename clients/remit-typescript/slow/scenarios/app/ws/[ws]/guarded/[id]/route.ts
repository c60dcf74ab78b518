import { authorization } from '@/authorization';
import { loadPage, pagePath, pageType } from '@/generated/pages';

export const GET = authorization.guard(
  'page.read',
  pagePath,
  async (_, { params }: RouteContext<'/ws/[ws]/guarded/[id]'>, authorizer) => {
    const page = await loadPage((await params).id);
    await authorizer.require(pageType, 'page.read', page);
    return Response.json(page);
  },
);
