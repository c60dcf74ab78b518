// The Next.js application for scripts/tests/frameworks. The Makefile copies its queries from test/frameworks.
import { Remit } from '@remit-io/client';
import { Authorization } from '@remit-io/client/next';
import { headers } from 'next/headers';

import { database, subjectOf } from './generated/pages';

export const authorization = new Authorization(new Remit(), database, {
  subject: async () => subjectOf((await headers()).get('x-user')),
  tenant: '/ws/{ws}',
});
