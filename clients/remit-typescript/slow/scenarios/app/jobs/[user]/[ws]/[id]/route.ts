import { resource } from '@remit-io/client';

import { authorization } from '@/authorization';
import { loadPage, pageType } from '@/generated/pages';

export async function GET(_: Request, { params }: RouteContext<'/jobs/[user]/[ws]/[id]'>): Promise<Response> {
  const { user, ws, id } = await params;
  const authorizer = authorization.job(`user:${user}`, { tenant: resource('ws', ws) });
  return Response.json(await authorizer.check(pageType, 'page.read', await loadPage(id)));
}
