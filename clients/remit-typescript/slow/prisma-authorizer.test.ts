import { PrismaPg } from '@prisma/adapter-pg';

import { testLibraries } from '../test/support/libraries.js';
import { PrismaClient } from './generated/postgresql/client.js';

await testLibraries({
  Prisma(connection) {
    const db = new PrismaClient({ adapter: new PrismaPg(connection) });
    const limits = { maxWait: 60_000, timeout: 60_000 };
    return {
      db,
      transaction: (work) => db.$transaction((tx) => work(tx, (text) => tx.$executeRawUnsafe(text)), limits),
      close: () => db.$disconnect(),
    };
  },
});
