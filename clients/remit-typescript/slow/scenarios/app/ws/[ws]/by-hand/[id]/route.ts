import { headers } from 'next/headers';

import { readPageByHand } from '@/generated/compared';

export async function GET(_: Request, { params }: RouteContext<'/ws/[ws]/by-hand/[id]'>): Promise<Response> {
  return Response.json(await readPageByHand((await headers()).get('x-user'), (await params).id));
}
