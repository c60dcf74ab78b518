// API keys: which there are, and what a new one may do.
import { KeyRound, Plus } from 'lucide';
import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { ApiKey, KeyState } from '../messages';
import { assign } from '../parts/access';
import { Button, CopyButton, RowButton } from '../parts/buttons';
import { ChangeDialog, Dialog } from '../parts/dialog';
import { Choice, NameField, TextField } from '../parts/fields';
import { Entity } from '../parts/icon';
import { keysPath } from '../parts/keys';
import { Head, Table } from '../parts/layout';
import { BoldName, Expires, Name, Principal, Time, withNames } from '../parts/names';
import { Empty, Paged, Warning } from '../parts/states';
import { UntilField } from '../parts/until';
import { listOf, usePages } from '../reading';
import { useSession } from '../session';

/** Reviewers have to see who gave an access, and take it away. */
const reviewer = 'editor auditor';

const adminRoles: [string, string][] = [
  ['', 'None: checks only'],
  ['viewer', 'viewer: read permissions, roles and grants'],
  ['editor', 'editor: read and change permissions, roles and grants'],
  ['auditor', 'auditor: read everything, including who made changes'],
  [reviewer, 'editor and auditor: for access reviews'],
  ['owner', 'owner: full access'],
];

export function KeysView() {
  const { me, project } = useSession();
  return (
    <>
      <Head
        title="API keys"
        hint="Create one key for each application, and for each person who does not use single sign-on."
      />
      <Keys project={project} title={`Project keys (${project})`} />
      {me.project_name === 'remit' && <Keys project="remit" title="Organisation keys" />}
    </>
  );
}

function Keys({ project, title }: { project: string; title: string }) {
  const { api, me, can } = useSession();
  const [dialog, setDialog] = useState<'create' | { invalidate: ApiKey }>();
  const path = keysPath(me.organisation.id);
  const keys = usePages(`keys ${project}`, listOf<ApiKey>(api, path, 'api_keys', { project_name: project }));
  const create = can('apiKeys.create') && (
    <Button label="New API key" icon={Plus} onClick={() => setDialog('create')} />
  );
  const close = () => setDialog(undefined);
  return (
    <section aria-label={title}>
      <div class="head">
        <h2>{title}</h2>
        <div class="buttons">{create}</div>
      </div>
      <Paged pages={keys} empty={<Empty title="No API keys yet" icon={KeyRound} />}>
        {(items) => (
          <Table
            class="keys"
            caption={title}
            rows={items}
            keyOf={(key) => key.id}
            classOf={(key) => (key.invalidated ? 'gone' : '')}
            columns={{
              Name: (key) => (
                <Entity icon={KeyRound}>
                  <span>
                    <Name title={key.id}>{key.name}</Name> {key.operator && <span class="tag">cluster key</span>}{' '}
                    {key.backup && <span class="tag">backup key</span>}{' '}
                    {key.id === me.api_key.id && <span class="tag">this session</span>}
                    {key.actor_id && (
                      <small>
                        Bound to <Principal id={key.actor_id} />
                      </small>
                    )}
                  </span>
                </Entity>
              ),
              'Can do': (key) => <bdi>{key.capabilities?.summary}</bdi>,
              Created: (key) => <Time at={key.created_at} />,
              Status: (key) => <Status of={key} />,
            }}
            actions={(key) =>
              can('apiKeys.invalidate') &&
              !key.invalidated && (
                <RowButton label="Invalidate" about={key.name} onClick={() => setDialog({ invalidate: key })} />
              )
            }
          />
        )}
      </Paged>
      {dialog === 'create' && <CreateKey project={project} onClose={close} />}
      {typeof dialog === 'object' && <InvalidateKey project={project} {...dialog.invalidate} onClose={close} />}
    </section>
  );
}

const states: Record<KeyState, string> = {
  KEY_STATE_VALID: 'active',
  KEY_STATE_STOPPED: 'stopped',
  KEY_STATE_UNVERIFIED: 'unverified',
  KEY_STATE_EXPIRED: 'expired',
  KEY_STATE_INVALIDATED: 'invalidated',
};

function Status({ of: { capabilities, invalidated, until } }: { of: ApiKey }) {
  const state = capabilities?.state;
  return (
    <>
      <span class={state === 'KEY_STATE_VALID' ? 'tag good' : 'tag'}>{state ? states[state] : 'unknown'}</span>{' '}
      {!invalidated && <Expires at={until} />}
    </>
  );
}

interface InvalidateProps {
  project: string;
  id: string;
  name: string;
  onClose: () => void;
}

export function InvalidateKey({ project, id, name, onClose }: InvalidateProps) {
  const { api, me, announce } = useSession();
  return (
    <ChangeDialog
      title="Invalidate API key"
      action="Invalidate"
      isDangerous
      onClose={onClose}
      run={async (motive) => {
        await api.write('DELETE', `${keysPath(me.organisation.id)}/${id}`, { project_name: project }, motive);
        announce(withNames`Invalidated ${name}.`);
      }}
    >
      <p>
        Requests that use <BoldName name={name} /> will be rejected. This cannot be undone.
      </p>
    </ChangeDialog>
  );
}

function CreateKey({ project, onClose }: { project: string; onClose: () => void }) {
  const { api, me, showSecret } = useSession();
  const [name, setName] = useState('');
  const [role, setRole] = useState('');
  const [actor, setActor] = useState('');
  const [until, setUntil] = useState('');
  return (
    <ChangeDialog
      title={`New API key for ${project === 'remit' ? 'the organisation' : `project ${project}`}`}
      action="Create"
      ifUnknown="If the key appears in the list, invalidate it: its secret cannot be shown."
      onClose={onClose}
      run={async (motive) => {
        const [first, ...more] = actor ? [] : role.split(' ');
        const created = (
          await api.write<{ token: string; api_key: ApiKey }>(
            'POST',
            actor ? '/organisation-service/v1/actor-key' : keysPath(me.organisation.id),
            {
              project_name: project,
              name,
              ...(actor ? { actor_id: actor } : { role: first }),
              ...(until && { until }),
            },
            motive,
          )
        ).api_key;
        // Each further role is a grant in the administration.
        const grant = {
          project_name: 'remit',
          user_id: `key:${created.id}`,
          resource_uri: `/organisation/${me.organisation.id}`,
        };
        try {
          for (const one of more) await assign(api, { ...grant, roles: [one] }, motive);
          showSecret(created);
        } catch (problem) {
          // The key exists, so another attempt would create a second one.
          showSecret(
            created,
            <Warning>
              The key may lack the admin role {more.join(', ')}. {(problem as Error).message}
            </Warning>,
          );
        }
      }}
    >
      <TextField
        label="Name"
        required
        autofocus
        value={name}
        onInput={setName}
        hint="The application or person that will use the key."
      />
      {project !== 'remit' && (
        <NameField
          label="Actor"
          kinds={['principals']}
          value={actor}
          onInput={setActor}
          placeholder="agent:invoices"
          hint="Optional. Binds the key to an agent that acts for others: a check passes only if this actor is also allowed."
        />
      )}
      {!actor && (
        <Choice
          label="Admin role"
          value={role}
          options={adminRoles.filter(([one]) => one !== reviewer || me.project_name === 'remit')}
          onChange={setRole}
          hint="You can only assign admin permissions that you have yourself."
        />
      )}
      <UntilField value={until} onChange={setUntil} />
    </ChangeDialog>
  );
}

interface SecretProps {
  created: ApiKey;
  onClose: () => void;
  children?: ComponentChildren;
}

export function Secret({ created, onClose, children }: SecretProps) {
  // Back can also lead out of the console.
  useEffect(() => {
    const ask = (event: Event) => event.preventDefault();
    addEventListener('beforeunload', ask);
    return () => removeEventListener('beforeunload', ask);
  }, []);
  return (
    <Dialog title={withNames`API key for ${created.name}`} onClose={onClose} isLasting>
      <p>Copy the key now. It will not be shown again.</p>
      <pre class="secret">
        <code>{created.key}</code>
      </pre>
      {children}
      <footer>
        <CopyButton text={created.key} />
        <Button label="Done" class="primary" onClick={onClose} />
      </footer>
    </Dialog>
  );
}
