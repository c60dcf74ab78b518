import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { resource, resourceType } from '@remit-io/client';

interface Vector {
  readonly kind: string;
  readonly value: string;
  readonly path?: string;
}

test('a path agrees with the mapping', () => {
  const vectors: Vector[] = JSON.parse(readFileSync('../testdata/identities.json', 'utf8'));
  for (const { kind, value, path } of vectors) {
    const id = kind === 'int' ? BigInt(value) : value;
    const type = resourceType<{ id: string | bigint }, never, object>({
      name: 'v',
      path: `/v/{id:${kind}}`,
      permissions: [],
      requestValues: {},
    });
    if (path === undefined) {
      assert.throws(() => type.path({ id }), { reason: 'INVALID_ROW' }, value);
      continue;
    }
    assert.equal(type.path({ id }), path);
    if (kind !== 'text') assert.equal(resource('v', id), path);
  }
});
