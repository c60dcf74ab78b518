import { authorization } from '@/authorization';
import { pagePath } from '@/generated/pages';

export const GET = authorization.guard('page.read', pagePath, () => new Response('ok'), { denial: 404 });
