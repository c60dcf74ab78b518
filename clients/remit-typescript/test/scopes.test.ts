// What the shared cases cannot show with a current node.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { type Remit, scopedName } from '@remit-io/client';

import { answer, failure, grant, scripted, untyped } from './support/nodes.js';

const role = { kind: 'create_scoped_role', name: 'reviewer', scope: '/ws/1' } as const;
const removal = { kind: 'remove_principal_from_resource', principal: 'anna', resource: '/ws/1' } as const;

const unknownField = (field: string) => () => failure(3, 'INVALID_BODY', { field });
const unknownPath = () => failure(5, 'UNKNOWN_PATH', { path: '/access-service/v1/scoped-roles' });

const ofOlderNode: [string, () => Response, (remit: Remit) => Promise<unknown>, string][] = [
  ['a list', unknownPath, (remit) => remit.scopedRoles('/ws/1'), 'SCOPES_UNSUPPORTED'],
  ['a creation', unknownField(role.kind), (remit) => remit.apply([role]), 'SCOPES_UNSUPPORTED'],
  [
    'a removal',
    unknownField(removal.kind),
    (remit) => remit.removePrincipalFromResource('anna', '/ws/1'),
    'SCOPES_UNSUPPORTED',
  ],
  ['another field', unknownField('until'), (remit) => remit.apply([role]), 'INVALID_BODY'],
];
for (const [name, respond, call, reason] of ofOlderNode) {
  test(`an older node rejects ${name} with ${reason}`, async (t) => {
    await assert.rejects(call(scripted(t, respond).remit), { reason });
  });
}

test('a transaction fails if a removal in it is unfinished', async (t) => {
  const results = [{ grant: {} }, { remove_principal_from_resource: { removed: 1000, more: true } }];
  const { remit, sent } = scripted(t, () => answer({ results }));
  await assert.rejects(remit.apply([{ ...grant, kind: 'grant' }, removal]), {
    reason: 'REMOVAL_INCOMPLETE',
    metadata: { change: '2' },
  });
  assert.equal(sent.length, 1);
});

test('a value that is not a string never becomes a name or a scope', async (t) => {
  const { remit, sent } = scripted(t, () => answer());
  for (const odd of [undefined, null, 7, ['/ws/2'], { toString: () => '/ws/2' }].map(untyped)) {
    assert.throws(() => scopedName(odd, '/ws/1'), { reason: 'INVALID_NAME' });
    assert.throws(() => scopedName('reviewer', odd), { reason: 'INVALID_SCOPE' });
    await assert.rejects(remit.scopedGroups(odd), { reason: 'INVALID_SCOPE' });
  }
  await assert.rejects(remit.scopedGroups('/ws/\ud800'), { reason: 'INVALID_SCOPE' });
  assert.equal(sent.length, 0);
});
