// Groups and their members.
import { Plus, SearchX, Users } from 'lucide';
import { useState } from 'preact/hooks';
import { groupPath, unless } from '../api';
import { newest, requireFreeName, unchangedSince, useEdit } from '../editing';
import { addMembers, additionsOf, type Added } from '../members';
import type { End, Group } from '../messages';
import { Unresolved, leave } from '../parts/access';
import { Button, RemoveButton } from '../parts/buttons';
import { ChangeDialog } from '../parts/dialog';
import { EffectIfAsked, EffectOf } from '../parts/effect';
import { NamesField, TextField } from '../parts/fields';
import { Head, Table } from '../parts/layout';
import { BoldName, Expires, Name, Principal, PrincipalEntry, Resource, Until, withNames } from '../parts/names';
import { ScopeField, ScopeFilter, scopeColumn, useScopeField, useScopeFilter } from '../parts/scoped';
import { Empty, Paged, Shown } from '../parts/states';
import { apply } from '../parts/taking';
import { UntilField } from '../parts/until';
import { listOf, providerOf, usePages, useRead } from '../reading';
import { fullName, isInReach, localName, scopeIn } from '../scopes';
import { useAddress, useSession } from '../session';
import { count } from '../words';

export function GroupsView() {
  const { api, project, tenants, can } = useSession();
  const [isCreating, setCreating] = useState(false);
  const unscoped = listOf<Group>(api, '/access-service/v1/groups', 'groups', { project_name: project, limit: 100 });
  const { scope, read } = useScopeFilter('groups', tenants.length === 0 && unscoped, { limit: 100 });
  const groups = usePages(`groups ${scope}`, read);
  const create = can('group.update') && (
    <Button label="New group" icon={Plus} class="primary" onClick={() => setCreating(true)} />
  );
  return (
    <>
      <Head title="Groups" hint="Members of a group inherit all of its grants.">
        {create}
      </Head>
      <div class="filters">
        <ScopeFilter />
      </div>
      <Paged
        pages={groups}
        empty={
          scope ? (
            <Empty title="No matching groups" icon={SearchX} />
          ) : (
            <Empty title="No groups yet" icon={Users}>
              <p>Create a group to manage access for many principals at once.</p>
              {create}
            </Empty>
          )
        }
      >
        {(items) => (
          <Table
            caption="Groups"
            rows={items}
            keyOf={(group) => group.name}
            columns={{
              Name: (group) => <PrincipalEntry id={group.name} />,
              Scope: scopeColumn(items),
              Description: (group) => <bdi>{group.description}</bdi>,
            }}
          />
        )}
      </Paged>
      {isCreating && <EditGroup onClose={() => setCreating(false)} />}
    </>
  );
}

function EditGroup({ group, onClose }: { group?: Group; onClose: () => void }) {
  const { api, project, announce } = useSession();
  const { go } = useAddress();
  const [began] = useState(group);
  const [name, setName] = useState(group ? localName(group) : '');
  const { scope, field } = useScopeField(group);
  const local = `group:${name.replace(/^group:/, '')}`;
  const whole = fullName(local, scope);
  const read = async () => {
    if (!began) return { fields: { description: '' }, token: await requireFreeName(api, project, 'groups', whole) };
    const asked = { project_name: project, ...newest };
    const current = await api.get<{ group: Group; token: string }>(groupPath(began.name), asked);
    return { fields: { description: current.group.description }, token: current.token };
  };
  const shown = { description: group?.description ?? '' };
  const { fields, set, save } = useEdit({ shown, labels: { description: 'Description' }, read });
  const { description } = fields;
  const [members, setMembers] = useState<string[]>([]);
  return (
    <ChangeDialog
      title={group ? 'Edit group' : 'New group'}
      action={group ? 'Save' : 'Create'}
      onClose={onClose}
      run={async (motive) => {
        const changes: object[] = [
          scope
            ? { create_scoped_group: { name: local, scope, description } }
            : { create_group: { name: whole, description } },
        ];
        changes.push(...additionsOf(whole, members));
        await save((token) => apply(api, [unchangedSince(token), ...changes], motive, project));
        announce(withNames`Saved ${whole}.`);
        go('principal', { id: whole });
      }}
    >
      {!group && (
        <TextField label="Name" required autofocus value={name} onInput={setName} hint="For example, finance" />
      )}
      <ScopeField {...field} />
      <TextField label="Description" rows={2} value={description} onInput={set('description')} autofocus={!!group} />
      {!group && (
        <NamesField
          label="Members"
          kinds={['principals', 'groups']}
          usableOn={scope}
          values={members}
          onChange={setMembers}
        />
      )}
    </ChangeDialog>
  );
}

/** GroupParts are the parts of the page about a principal that only groups have. */
export function GroupParts({ name }: { name: string }) {
  const { api, me, project, tenants } = useSession();
  // A tenant cannot read the groups of the whole project, although they can have grants on its resources.
  const isHidden = !isInReach(tenants, scopeIn(name));
  const group = useRead(`group ${name}`, async (signal) => {
    if (isHidden) return { provider: undefined, known: undefined };
    // Grants can name groups that only an identity provider knows.
    const read = api
      .get<{ group: Group }>(groupPath(name), { project_name: project }, signal)
      .catch(unless('GROUP_NOT_FOUND'));
    const [provider, answer] = await Promise.all([providerOf(me, name), read]);
    return { provider, known: answer?.group };
  });
  if (isHidden) return <p class="muted">This group is managed outside your resources.</p>;
  return (
    <Shown reading={group}>
      {({ provider, known }) =>
        known ? (
          <Members name={name} group={known} provider={provider} />
        ) : (
          <section aria-label="Members">
            {provider ? (
              <p class="muted">
                Membership comes from the tokens of the identity provider <Name>{provider}</Name>.
              </p>
            ) : (
              <>
                <p class="muted">This group does not exist in remit: it has been deleted, or was never created.</p>
                <Unresolved groups={[name]} />
              </>
            )}
          </section>
        )
      }
    </Shown>
  );
}

interface AdditionProps {
  group: string;
  members: string[];
  /** The expiry that was asked for. */
  until: string;
  answer: Added;
}

/** Addition says what came of adding members. That never shortens a membership, so its expiry can differ from the request's. */
function Addition({ group, members, until, answer }: AdditionProps) {
  const added = answer.added ?? members.length; // the response to a retry has no count
  const existing = members.length - added;
  if (existing === 0) return <>{withNames`Added members to ${group}.`}</>;
  if (members.length === 1) {
    return (
      <>
        {withNames`${members[0]!} was already a member of ${group}, and stays one`}{' '}
        {answer.until ? <Until at={answer.until} /> : 'with no expiry'}.
      </>
    );
  }
  return (
    <>
      Added {count(added, 'member')} to <Name>{group}</Name>. It already had {count(existing, 'of them', 'of them')}
      {until ? ', and a membership that lasts longer than you asked for stays as it is' : ''}.
    </>
  );
}

function Members({ name, group, provider }: { name: string; group: Group; provider?: string }) {
  const { api, project, can, announce } = useSession();
  const { go } = useAddress();
  const [dialog, setDialog] = useState<'add' | 'describe' | 'delete' | { remove: string }>();
  const [added, setAdded] = useState<string[]>([]);
  const [until, setUntil] = useState('');
  const close = () => setDialog(undefined);
  const members = usePages(
    `members ${name}`,
    listOf<End & { principal_id: string }>(api, `${groupPath(name)}/members`, 'members', {
      project_name: project,
      limit: 100,
    }),
  );
  const mayChange = can('group.update') && !provider;
  return (
    <section aria-labelledby="members">
      <div class="head">
        <div>
          <h2 id="members">Members</h2>
          {provider && (
            <p class="muted">
              This group is provisioned by <Name>{provider}</Name>. Manage its members there.
            </p>
          )}
          {group.scope && (
            <p class="muted">
              Scoped to <Resource uri={group.scope} />
            </p>
          )}
          {group.description && (
            <p class="muted">
              <bdi>{group.description}</bdi>
            </p>
          )}
        </div>
        {mayChange && (
          <div class="buttons">
            <Button
              label="Add members"
              onClick={() => {
                setAdded([]);
                setUntil('');
                setDialog('add');
              }}
            />
            <Button label="Edit group" onClick={() => setDialog('describe')} />
            <Button label="Delete group" class="danger" onClick={() => setDialog('delete')} />
          </div>
        )}
      </div>
      <Paged
        pages={members}
        empty={
          <Empty title="No members" icon={Users}>
            {!provider && <p>Add members here, or have your application pass this group in its checks.</p>}
          </Empty>
        }
      >
        {(items) => (
          <ul class="chips" aria-label="Members">
            {items.map(({ principal_id: member, until }) => (
              <li key={member}>
                <Principal id={member} />
                <Expires at={until} />
                {mayChange && <RemoveButton name={member} onClick={() => setDialog({ remove: member })} />}
              </li>
            ))}
          </ul>
        )}
      </Paged>
      {dialog === 'describe' && <EditGroup group={group} onClose={close} />}
      {dialog === 'add' && (
        <ChangeDialog
          title={withNames`Add members to ${name}`}
          action="Add"
          givesAccess
          onClose={close}
          run={async (motive) => {
            if (added.length === 0) throw new Error('Enter at least one member.');
            const answer = await addMembers(api, project, additionsOf(name, added, until), motive);
            announce(<Addition group={name} members={added} until={until} answer={answer} />);
          }}
        >
          <NamesField
            label="Members"
            kinds={['principals', 'groups']}
            usableOn={group.scope ?? ''}
            values={added}
            onChange={setAdded}
          />
          <UntilField value={until} onChange={setUntil} />
          <p class="muted">New members inherit all of the group’s grants.</p>
          <EffectIfAsked
            changes={additionsOf(name, added)}
            grants={added.map((member) => ({ principal_id: member, group: name }))}
          />
        </ChangeDialog>
      )}
      {dialog === 'delete' && (
        <ChangeDialog
          title={withNames`Delete ${name}`}
          action="Delete"
          isDangerous
          onClose={close}
          run={async (motive) => {
            await api.write('DELETE', groupPath(name), { project_name: project }, motive);
            announce(withNames`Deleted ${name}.`);
            go('groups');
          }}
        >
          <p>
            This deletes <BoldName name={name} /> and its grants, so its members lose the access that it gave them. You
            can undo this from the history, unless the group has more than about 50,000 members and grants.
          </p>
          <EffectOf changes={[{ delete_group: { name } }]} />
        </ChangeDialog>
      )}
      {typeof dialog === 'object' && <RemoveMember group={name} member={dialog.remove} onClose={close} />}
    </section>
  );
}

export function RemoveMember({ group, member, onClose }: { group: string; member: string; onClose: () => void }) {
  const { api, project, announce } = useSession();
  return (
    <ChangeDialog
      title="Remove member"
      action="Remove"
      isDangerous
      onClose={onClose}
      run={async (motive) => {
        await leave(api, project, member, group, motive);
        announce(withNames`Removed ${member} from ${group}.`);
      }}
    >
      <p>
        <Principal id={member} /> loses all access inherited from <Principal id={group} />.
      </p>
      <EffectOf changes={[{ remove_members: { name: group, members: [member] } }]} />
    </ChangeDialog>
  );
}
