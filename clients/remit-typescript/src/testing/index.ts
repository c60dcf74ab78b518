import { type Change, changeFields } from '../changes.js';
import { Remit } from '../client.js';
import { requirementFields } from '../requirements.js';
import { FakeNode } from './node.js';
import { plainNames } from './rules.js';

/**
 * Creates a fake for tests: the real client with an in-memory transport. It makes the same decisions as a server and
 * rejects the same requests, with the same reasons. Its key has every admin permission, and it has no quotas.
 *
 * @param changes The initial changes. Permissions that they refer to are created first.
 * @example fake([{ kind: 'grant', principal: 'anna', resource: '/documents', permissions: ['document.read'] }])
 */
export function fake(changes: readonly Change[] = []): Remit {
  const node = new FakeNode();
  const named = new Set(changes.flatMap(permissionsIn));
  for (const name of named) node.apply([{ create_permission: { name } }]);
  node.apply(changeFields(changes));
  // A fake computes in the caller's process. On a busy machine, a large batch takes longer than a node would be given.
  const timeoutMs = 60_000;
  return new Remit({
    url: 'https://double.invalid',
    key: 'double',
    project: 'production',
    fetch: node.fetch,
    timeoutMs,
  });
}

function permissionsIn(change: Change): readonly string[] {
  if (change.kind !== 'update_permission_rules') return 'permissions' in change ? (change.permissions ?? []) : [];
  return [change.name, ...plainNames(requirementFields(change.addRequirements))];
}
