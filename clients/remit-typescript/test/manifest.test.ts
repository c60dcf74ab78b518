import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

test('the root manifest, which npm uses for a Git URL, describes this package', () => {
  const [own, root] = ['package.json', '../../package.json'].map((path) => JSON.parse(readFileSync(path, 'utf8')));
  for (const name of ['name', 'version', 'engines', 'peerDependencies', 'peerDependenciesMeta']) {
    assert.deepEqual(root[name], own[name], name);
  }
  assert.deepEqual({ ...own.devDependencies, ...root.devDependencies }, own.devDependencies);
  for (const name of Object.keys({ ...own.exports, ...root.exports })) {
    const file = own.exports[name].default ?? own.exports[name];
    assert.equal(root.exports[name], `./${join('clients/remit-typescript', file)}`);
  }
});
