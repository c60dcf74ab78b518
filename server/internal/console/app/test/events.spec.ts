// Every type of record and action has words in the history, and an Undo button exactly if the server can undo it.
import { readFileSync } from 'node:fs';
import type { Event } from '../src/messages';
import { expect, open, test } from './fixtures';

/** The real events of the scenarios in server/internal/recordtest. */
const examples: { name: string; undoable: boolean; event: Event }[] = JSON.parse(
  readFileSync(new URL('../../../recordtest/testdata/events.json', import.meta.url), 'utf8'),
);

const words: Record<string, string> = {
  'begin a restore': 'Created a pending restore',
  'abandon a restore': 'Deleted a pending restore',
  restore: 'Restored a backup, replacing all data',
  'create the cluster': 'Created the cluster',
  'raise the level': 'Updated the cluster',
  'add a node': 'Added node node4 (as a replica)',
  'remove a node': 'Removed node node4 (forced)',
  'promote a node': 'Promoted node node4',
  'demote a node': 'Demoted node node4',
  'transfer leadership': 'Transferred leadership to node node4',
  'download a snapshot': 'Downloaded a snapshot from node node4 (revision 7)',
  'recover the cluster': 'Recovered the cluster from node node4',
  'hold the cluster': 'Put the cluster on hold',
  'release the cluster': 'Released the cluster from its hold',
  'confirm a repair': 'Repeated the lost removals of organisation 10000000-0000-0000-0000-000000000000',
  'limit the history': 'Updated the cluster escalation',
  'limit the rates of the cluster': 'Updated the cluster',
  grant: 'Granted role reader to anna on /docs',
  'grant to everyone': 'Granted role reader to everyone on /docs',
  'grant with an expiry': 'Granted role reader to anna on /docs until 1 Jan 2100, 12:00',
  'grant in bulk': 'Granted role reader to anna on /docs',
  'grant in a transaction': 'Granted role reader to anna on /docs',
  revoke: 'Revoked role reader from anna on /docs',
  'revoke all grants': 'Revoked role reader from anna on /docs',
  'revoke all grants below': 'Revoked role reader from anna on /docs',
  'set the expiry of a grant': 'Set the expiry of role reader for anna on /docs to 1 Jan 2100, 12:00',
  'expire a grant': 'Expired: role reader for anna on /docs',
  'remove a principal': 'Removed anna with its grants and memberships: Revoked role reader from anna on /docs',
  'remove a principal from a resource': 'Removed anna from /docs: Revoked role reader from anna on /docs',
  'remove a resource': 'Removed /docs with its grants: Revoked role reader from anna on /docs',
  'move a resource': 'Moved /docs to /archive: Revoked role reader from anna on /docs',
  'create a group': 'Created group:ops',
  'create a scoped group': 'Created group:ops@/docs',
  'describe a group': 'Updated group:eng',
  'delete a group': 'Deleted group:eng (restorable)',
  'create a key': 'Created API key deploy',
  'create a backup key': 'Created backup key backup escalation',
  'set the expiry of a key': 'Set the expiry of API key ci to 1 Jan 2100, 12:00',
  'limit the rate of a key': 'Updated API key ci',
  'invalidate a key': 'Invalidated API key ci',
  'lift a stop on a resource that a mapping keeps':
    'Withdrew from the stop of anna on /docs/1 for all permissions, which a mapping keeps',
  'open a resource that a mapping keeps closed': 'Withdrew from closing /docs/1, which a mapping keeps closed',
  'start a principal whom a mapping keeps stopped': 'Withdrew from the stop of anna, which a mapping keeps',
  'add a member': 'Added anna to group:eng',
  'remove a member': 'Removed anna from group:eng',
  'set the expiry of a membership': 'Set the expiry of the membership of anna in group:eng to 1 Jan 2100, 12:00',
  'expire a membership': 'Expired: the membership of anna in group:eng',
  'link a resource': 'Linked /docs/1 to /folders/1',
  'unlink a resource': 'Unlinked /docs/1 from /folders/1',
  'move a resource to another parent': 'Unlinked /docs/1 from /folders/1', // an example has only one change
  'remove a parent': 'Removed /folders/1 with its grants: Unlinked /docs/1 from /folders/1',
  'link a resource for the holders of a pass': 'Linked /docs/1 to /folders/1 (for holders of doc.write)',
  'link a resource up to a role': 'Linked /docs/1 to /folders/1 (up to reader)',
  'link a resource with an expiry': 'Linked /docs/1 to /folders/1 (until 1 Jan 2100, 12:00)',
  'limit a link': 'Unlinked /docs/1 from /folders/1',
  'delete a limited link': 'Unlinked /docs/1 from /folders/1 (up to reader)',
  'set the expiry of a link':
    'Set the expiry of the link from /docs/1 to /folders/1 (up to reader) to 1 Jan 2100, 12:00',
  'expire a link': 'Expired: the link from /docs/1 to /folders/1 (up to reader)',
  'set a display name': 'Set the display name of /docs/1 to Salaries',
  'change a display name': 'Changed the display name of /docs/1 from Salaries to Payroll',
  'remove a display name': 'Removed the display name Salaries from /docs/1',
  'name a principal': 'Set the display name of anna to Anna Berg',
  'change the name of a principal': 'Changed the display name of anna from Anna Berg to Anna Lind',
  'remove the name of a principal': 'Removed the display name Anna Berg from anna',
  'remove a named principal':
    'Removed anna with its grants and memberships: Removed the display name Anna Berg from anna',
  'declare resource types': 'Declared the resource types + doc',
  'change resource types': 'Changed the resource types ~ doc + folder',
  'enforce resource types': 'Started enforcing the resource types',
  'remove resource types': 'Removed the resource types − doc',
  'create an organisation': 'Created organisation globex',
  'rename an organisation': 'Renamed organisation default to initech',
  'set quotas': 'Updated organisation default',
  'delete an organisation': 'Deleted organisation globex',
  'create a permission': 'Created permission doc.share',
  'rename a permission': 'Renamed permission doc.write to doc.edit',
  'mark a permission as sensitive': 'Updated permission doc.write',
  'delete a permission': 'Deleted permission doc.read (restorable)',
  'undelete a permission': 'Created permission doc.read',
  'split a permission': 'Created permission doc.list like doc.read, in all roles, grants and stops that had it',
  'undo a split': 'Deleted permission doc.list (restorable)',
  'stop a principal': 'Stopped anna: all its checks are denied',
  'start a principal': 'Started anna: its grants apply again',
  'add a requirement': 'Updated permission doc.read + requires doc.write',
  'add a requirement on a path': 'Updated permission doc.read + requires doc.write on /*',
  'remove a requirement': 'Updated permission doc.read − requires doc.write',
  'reserve a permission': 'Updated permission doc.write + reserved',
  'release a reserved permission': 'Updated permission doc.write − reserved',
  'delete a permission with rules': 'Deleted permission doc.write − requires doc.read − reserved (restorable)',
  'stop a principal on a resource': 'Stopped anna on /docs/1 for all permissions',
  'stop a permission on a resource': 'Stopped anna on /docs/1 for doc.read, doc.write',
  'stop everyone on a resource': 'Stopped everyone on /docs/1 for all permissions',
  'stop a permission of everyone': 'Stopped everyone on /docs/1 for doc.read',
  'start a principal on a resource': 'Started anna on /docs/1 for all permissions',
  'start a permission on a resource': 'Started anna on /docs/1 for doc.read',
  'start everyone on a resource': 'Started everyone on /docs/1 for all permissions',
  'start a permission of everyone': 'Started everyone on /docs/1 for doc.read',
  'create a project': 'Created project test',
  'delete a project': 'Deleted project staging',
  'add a provider':
    'Created identity provider partner + issuer: https://partner.example.com + client: console + subject claim: sub escalation',
  'change a provider': 'Updated identity provider corp − client: console + client: portal escalation',
  'delete a provider': 'Deleted identity provider partner',
  'provision a group': 'The provider added group:corp/sales',
  'rename a provisioned group':
    'Renamed group:corp/staff to group:corp/crew: The provider renamed group:corp/staff to group:corp/crew',
  'deprovision a group': 'The provider deleted group:corp/staff',
  'provision a member': 'The provider added corp/anna to group:corp/staff',
  'deprovision a member': 'The provider removed corp/anna from group:corp/staff',
  'provision a user': 'The provider added user corp/ben',
  'rename a user': 'Renamed corp/anna to corp/anne: The provider renamed user corp/anna to corp/anne',
  'deactivate a user': 'The provider deactivated user corp/anna',
  'activate a user': 'The provider activated user corp/anna',
  'deprovision a user': 'The provider deleted user corp/anna',
  'close a resource': 'Blocked inheritance at /docs/1 (closed)',
  'open a resource': 'Restored inheritance at /docs/1 (opened)',
  'sign a review':
    'Reviewed access to /docs: 4 kept, 1 removed Report SHA-256 ab00000000000000000000000000000000000000000000000000000000000000',
  'create a role': 'Created role writer + doc.write',
  'create a scoped role': 'Created role writer@/docs + doc.write',
  'narrow a role': 'Updated role reader − doc.read',
  'set conditions': 'Updated role reader to apply only if amount <= 500',
  'delete a role': 'Deleted role reader − doc.read (restorable)',
  'undelete a role': 'Created role reader + doc.read',
};

test.use({ timezoneId: 'UTC', locale: 'en-US' });

test('every event has words, and can be undone if the server can', async ({ signedIn: page }) => {
  const events = examples.map(({ event }, i) => ({ ...event, revision: String(i + 1) }));
  await page.route(/\/history-service\/v1\/events\?/, (route) =>
    route.fulfill({ json: { events, pagination: { next_cursor: '' }, token: '' } }),
  );
  await open(page, 'history');
  await expect(page.getByRole('heading', { name: 'History', level: 1 })).toBeVisible();
  const items = page.locator('ol.events > li');
  await expect(items).toHaveCount(examples.length);
  const shown = await items.evaluateAll((all) =>
    all.map((item) => ({
      text: item.querySelector<HTMLElement>('div[id]')!.innerText.replace(/\s+/g, ' ').trim(),
      undoable: [...item.querySelectorAll('button')].some((button) => button.textContent?.startsWith('Undo')),
    })),
  );
  const byName = <T>(values: T[]) => Object.fromEntries(examples.map(({ name }, i) => [name, values[i]]));
  expect.soft(byName(shown.map(({ text }) => text))).toEqual(words);
  // The console undoes only changes to the selected project, and a backup key is in the built-in one.
  const expected = examples.map(({ name, undoable }) => undoable && name !== 'create a backup key');
  expect(byName(shown.map(({ undoable }) => undoable))).toEqual(byName(expected));
});
