// The configuration beside this file follows NestJS's: ts-jest, CommonJS and decorator metadata.
import { Injectable } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { Remit, RemitError, resource } from '@remit-io/client';
import { fake } from '@remit-io/client/testing';

@Injectable()
class Documents {
  constructor(private readonly remit: Remit) {}

  async canRead(user: string, id: number): Promise<boolean> {
    return this.remit.check(user, 'read', resource('doc', id));
  }
}

test('NestJS injects the fake as the client', async () => {
  const useValue = fake([{ kind: 'grant', principal: 'anna', resource: '/doc/7', permissions: ['read'] }]);
  const module = await Test.createTestingModule({ providers: [Documents, { provide: Remit, useValue }] }).compile();
  const documents = module.get(Documents);
  expect([await documents.canRead('anna', 7), await documents.canRead('ben', 7)]).toEqual([true, false]);
  await expect(documents.canRead('anna', 2 ** 53)).rejects.toBeInstanceOf(RemitError);
});
