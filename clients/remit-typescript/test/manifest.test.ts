import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

test('the root manifest, which npm uses for a Git URL, describes this package', () => {
  const [own, root] = ['package.json', '../../package.json'].map((path) => JSON.parse(readFileSync(path, 'utf8')));
  for (const name of ['name', 'version', 'engines', 'peerDependencies', 'peerDependenciesMeta']) {
    assert.deepEqual(root[name], own[name], name);
  }
  assert.deepEqual({ ...own.devDependencies, ...root.devDependencies }, own.devDependencies);
  assert.equal(JSON.stringify(root.exports).replaceAll('/clients/remit-typescript', ''), JSON.stringify(own.exports));
});
