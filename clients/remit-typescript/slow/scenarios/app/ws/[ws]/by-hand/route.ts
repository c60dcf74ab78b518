import { headers } from 'next/headers';

import { listPagesByHand } from '@/generated/compared';

export async function GET(_: Request, { params }: RouteContext<'/ws/[ws]/by-hand'>): Promise<Response> {
  return Response.json(await listPagesByHand((await headers()).get('x-user'), (await params).ws));
}
