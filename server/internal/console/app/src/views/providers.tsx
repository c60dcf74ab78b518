// Identity providers: where people sign in, and where their groups come from.
import { LogIn, Plus } from 'lucide';
import { useRef, useState } from 'preact/hooks';
import { root, segment, type Api } from '../api';
import { newest, retryConflicts, useEdit } from '../editing';
import type { ApiKey, Provider, TriedToken } from '../messages';
import { ChangeDialog, Dialog } from '../parts/dialog';
import { Checkbox, TextField } from '../parts/fields';
import { FormError, useSubmit } from '../parts/form';
import { Icon } from '../parts/icon';
import { keysPath } from '../parts/keys';
import { Fact, Head } from '../parts/layout';
import { Link, Name, Names, Until, withNames } from '../parts/names';
import { Empty, Shown, Warning } from '../parts/states';
import { useRead } from '../reading';
import { useSession } from '../session';
import { command, count } from '../words';

const service = '/identity-service/v1';
const path = `${service}/providers`;

const redirectUri = `${location.origin}${root}/console/session/callback`;
const scimUrl = `${location.origin}${root}/scim/v2`;

type Open =
  { dialog: 'edit'; provider?: Provider } | { dialog: 'delete' | 'scim'; provider: Provider } | { dialog: 'try' };

/** readProvider returns a provider as it is now, if it exists, and the token for the precondition of a change. */
async function readProvider(api: Api, name: string) {
  const { providers, token } = await api.get<{ providers: Provider[]; token: string }>(path, newest);
  return { current: providers.find((one) => one.name === name), token };
}

/** settingsOf leaves out what only answers have. */
const settingsOf = ({ has_client_secret: _, users: __, groups: ___, ...settings }: Provider) => settings;

export function ProvidersView() {
  const { api, me, can } = useSession();
  const [open, setOpen] = useState<Open>();
  const providers = useRead('providers', async () => (await api.get<{ providers: Provider[] }>(path)).providers);
  const isOwner = can('apiKeys.create');
  const close = () => setOpen(undefined);
  const button = (text: string, next: Open, name = '') =>
    isOwner && (
      <button type="button" class={name} onClick={() => setOpen(next)}>
        {name === 'primary' && <Icon of={Plus} />} {text}
      </button>
    );
  return (
    <>
      <Head
        title="Identity providers"
        hint="Single sign-on with OpenID Connect, and user and group provisioning with SCIM."
      >
        <Link to="history" with={{ all: true }} class="button">
          History
        </Link>
        {!!providers.data?.length && button('Test a token', { dialog: 'try' })}
        {button('New provider', { dialog: 'edit' }, 'primary')}
      </Head>
      <Facts
        all={[
          ['Redirect URI', redirectUri],
          ['SCIM base URL', scimUrl],
          ['Organisation ID', me.organisation.id],
        ]}
      />
      <Shown reading={providers}>
        {(all) =>
          all.length === 0 ? (
            <Empty title="No identity providers yet" icon={LogIn}>
              <p>
                Add Entra, Okta, Google, Keycloak or another OpenID Connect provider, so that people can sign in without
                API keys.
              </p>
            </Empty>
          ) : (
            all.map((provider) => (
              <section key={provider.name} aria-label={provider.name}>
                <div class="head">
                  <h2>{provider.name}</h2>
                  <div class="buttons">
                    {button('Edit', { dialog: 'edit', provider })}
                    {button('New SCIM key', { dialog: 'scim', provider })}
                    {button('Delete', { dialog: 'delete', provider }, 'danger')}
                  </div>
                </div>
                <Facts all={factsOf(provider)} />
                <p class="muted">
                  To let a group use the console:{' '}
                  <code>{command('admin grant', `group:${provider.name}/GROUP`)} --role viewer --on /</code>
                </p>
              </section>
            ))
          )
        }
      </Shown>
      {open?.dialog === 'edit' && <EditProvider provider={open.provider} onClose={close} />}
      {open?.dialog === 'delete' && <DeleteProvider provider={open.provider} onClose={close} />}
      {open?.dialog === 'scim' && <CreateScimKey provider={open.provider} onClose={close} />}
      {open?.dialog === 'try' && <TryToken onClose={close} />}
    </>
  );
}

type Setting = [label: string, value: string];

const Facts = ({ all }: { all: Setting[] }) => (
  <dl class="facts">{all.map(([label, value]) => value && <Fact label={label} value={<bdi>{value}</bdi>} />)}</dl>
);

/** The settings that are texts. Lists have one value in each line. */
const fields = {
  issuer: ['Issuer', 'The URL in the iss claim of its tokens.'],
  client_id: ['Client ID', 'The client that the console uses.'],
  groups_claim: ['Groups claim', 'If empty, groups in tokens are ignored.'],
  subject_claim: ['Subject claim', 'The default is sub. Entra needs oid.'],
  name_claim: ['Name claim', 'The default is email, preferred_username or name.'],
  cli_client_id: ['CLI client ID', 'A public client, for remit login.'],
  cli_client_secret: ['CLI client secret', 'Only Google requires one. It is publicly readable.'],
  audiences: ['Additional audiences', 'For tokens that applications forward. One per line.'],
  scopes: ['Scopes', 'One per line. The default is openid, profile, email and offline_access.'],
  required_claims: ['Required claims', 'For example, hd=example.com. One per line.'],
} as const;

type Field = keyof typeof fields;

const names = Object.keys(fields) as Field[];
const lists: Field[] = ['audiences', 'scopes', 'required_claims'];

const factsOf = (provider: Provider): Setting[] => [
  ...names.map((name): Setting => [fields[name][0], [provider[name]].flat().join(', ')]),
  [
    'Provisioned with SCIM',
    provider.scim_key_id && `${count(provider.users, 'user')} and ${count(provider.groups, 'group')}`,
  ],
];

const scimLabels = {
  scim_key_id: 'SCIM key',
  users_by_external_id: 'Users by external ID',
  groups_by_external_id: 'Groups by external ID',
};

const labels = {
  ...(Object.fromEntries(names.map((one) => [one, fields[one][0] as string])) as Record<Field, string>),
  ...scimLabels,
};

/** formOf returns the settings as the dialog holds them. A list has the lines of its field. */
const formOf = (provider?: Provider) => ({
  ...(Object.fromEntries(names.map((one) => [one, provider?.[one] ?? (lists.includes(one) ? [] : '')])) as Record<
    Field,
    string | string[]
  >),
  scim_key_id: provider?.scim_key_id ?? '',
  users_by_external_id: !!provider?.users_by_external_id,
  groups_by_external_id: !!provider?.groups_by_external_id,
});

function EditProvider({ provider, onClose }: { provider?: Provider; onClose: () => void }) {
  const { api, announce } = useSession();
  const [name, setName] = useState(provider?.name ?? '');
  const read = async () => {
    const { current, token } = await readProvider(api, name);
    if (!provider && current) throw new Error(`A provider named ${name} already exists.`);
    if (provider && !current) throw new Error('This provider has been deleted.');
    return { fields: formOf(current), token };
  };
  const edit = useEdit({ shown: formOf(provider), labels, read });
  const textOf = (one: Field) => [edit.fields[one]].flat().join('\n');
  const [secret, setSecret] = useState('');
  const [hasNoSecret, setNoSecret] = useState(false);
  const [hasScim, setScim] = useState(true);
  const [areSame, setSame] = useState(false);
  const field = (one: Field) => (
    <TextField
      label={fields[one][0]}
      hint={fields[one][1]}
      required={one === 'issuer'}
      rows={lists.includes(one) ? 2 : undefined}
      value={textOf(one)}
      onInput={(text) => edit.set(one)(lists.includes(one) ? text.split('\n') : text)}
    />
  );
  const valueOf = (one: Field) =>
    lists.includes(one)
      ? textOf(one)
          .split('\n')
          .flatMap((line) => line.trim() || [])
      : textOf(one).trim();
  const namesOthers =
    provider &&
    (valueOf('issuer') !== edit.base.issuer || (valueOf('subject_claim') || 'sub') !== edit.base.subject_claim);
  return (
    <ChangeDialog
      title={provider ? `Edit ${provider.name}` : 'New provider'}
      action={provider ? 'Save' : 'Create'}
      onClose={onClose}
      run={async (motive) => {
        const settings = {
          ...edit.fields,
          ...Object.fromEntries(names.map((one) => [one, valueOf(one)])),
          name,
          client_secret: hasNoSecret ? '' : secret.trim() || undefined,
          ...(!hasScim && { scim_key_id: '', users_by_external_id: false, groups_by_external_id: false }),
        };
        const request = { provider: settings, same_people: !!namesOthers && areSame };
        await edit.save((token) => api.write('PUT', path, { ...request, unchanged_since: token }, motive));
        announce(`Saved ${name}.`);
      }}
    >
      <p>
        Register a web client in the identity provider with the redirect URI <code>{redirectUri}</code>
      </p>
      {provider && <Yours provider={provider} />}
      {!provider && (
        <TextField
          label="Name"
          required
          value={name}
          onInput={setName}
          hint="The prefix of its users and groups, as in corp/anna and group:corp/security. It cannot be changed later."
        />
      )}
      {field('issuer')}
      <div class="pair">
        {field('client_id')}
        <TextField
          label="Client secret"
          type="password"
          autocomplete="new-password"
          disabled={hasNoSecret}
          value={secret}
          onInput={setSecret}
          hint={
            provider?.has_client_secret
              ? 'Leave empty to keep it, unless the issuer or client changes.'
              : 'It is never shown again.'
          }
        />
      </div>
      <div class="pair">
        {field('groups_claim')}
        {field('subject_claim')}
      </div>
      {namesOthers && (
        <Checkbox
          label="The new issuer and subject claim identify the same users as before"
          checked={areSame}
          onChange={setSame}
        />
      )}
      <details class="settings">
        <summary>More settings</summary>
        {names.slice(4).map(field)}
        {provider?.has_client_secret && (
          <Checkbox label="Remove the client secret" checked={hasNoSecret} onChange={setNoSecret} />
        )}
        {provider?.scim_key_id && (
          <Checkbox label="Provision users and groups with SCIM" checked={hasScim} onChange={setScim} />
        )}
      </details>
    </ChangeDialog>
  );
}

/** Yours warns who may lock themselves out. */
const Yours = ({ provider }: { provider: Provider }) =>
  useSession().me.person?.provider === provider.name ? (
    <p class="warning">
      You are signed in with this provider. Keep an owner API key available in case you are locked out.
    </p>
  ) : null;

function DeleteProvider({ provider, onClose }: { provider: Provider; onClose: () => void }) {
  const { api, announce } = useSession();
  const [typed, setTyped] = useState('');
  return (
    <ChangeDialog
      title={`Delete ${provider.name}`}
      action="Delete"
      isDangerous
      onClose={onClose}
      run={async (motive, signal) => {
        if (typed !== provider.name) throw new Error(`Type ${provider.name} to confirm.`);
        await api.all(async () => {
          let more = true;
          while (more && !signal.aborted)
            ({ more } = await api.write<{ token: string; more: boolean }>(
              'DELETE',
              `${path}/${segment(typed)}`,
              {},
              motive,
            ));
          announce(more ? 'Stopped. Delete the provider again to resume.' : `Deleted ${typed}.`);
        });
      }}
    >
      <p>Its users can no longer sign in, and its users and groups lose their grants in all projects.</p>
      <Yours provider={provider} />
      <TextField
        label="Type the provider name to confirm"
        required
        value={typed}
        onInput={setTyped}
        hint="This cannot be undone."
      />
    </ChangeDialog>
  );
}

function CreateScimKey({ provider, onClose }: { provider: Provider; onClose: () => void }) {
  const { api, me, showSecret } = useSession();
  const [users, setUsers] = useState(provider.users_by_external_id);
  const [groups, setGroups] = useState(provider.groups_by_external_id);
  // Who tries again after an error goes on with the same key.
  const created = useRef<ApiKey | undefined>(undefined);
  const keys = keysPath(me.organisation.id);
  return (
    <ChangeDialog
      title={`New SCIM key for ${provider.name}`}
      action="Create"
      onClose={onClose}
      run={async (motive, signal) => {
        if (me.person?.provider === provider.name && !provider.scim_key_id)
          throw new Error(
            'Enabling SCIM would sign you out before the key is shown, because you are not provisioned yet. Sign in with an owner API key instead.',
          );
        await retryConflicts(async () => {
          const { current, token } = await readProvider(api, provider.name);
          if (!current) throw new Error('This provider has been deleted.');
          const asked = { project_name: 'remit', name: `SCIM for ${provider.name}` };
          created.current ??= (
            await api.write<{ token: string; api_key: ApiKey }>('POST', keys, asked, motive)
          ).api_key;
          const settings = {
            ...settingsOf(current),
            scim_key_id: created.current.id,
            ...(users !== provider.users_by_external_id && { users_by_external_id: users }),
            ...(groups !== provider.groups_by_external_id && { groups_by_external_id: groups }),
          };
          await api.write('PUT', path, { provider: settings, unchanged_since: token }, motive);
        }).then(
          () =>
            showSecret(
              created.current!,
              <p>
                Enter it in the identity provider as the bearer token for <code>{scimUrl}</code>
              </p>,
            ),
          (problem) => {
            if (!created.current || !signal.aborted) throw problem;
            // After Back, there is no dialog left to try again in.
            showSecret(
              created.current,
              <Warning>
                The setup was stopped, so this key may not work for SCIM. Invalidate it, and create another.
              </Warning>,
            );
          },
        );
      }}
    >
      <p>
        {provider.scim_key_id
          ? 'The previous key will stop working for SCIM. Invalidate it on the API keys page.'
          : 'With SCIM enabled, only provisioned users can sign in, and only provisioned groups apply.'}
      </p>
      <Checkbox label="Match the subject claim to externalId instead of userName" checked={users} onChange={setUsers} />
      <Checkbox label="Name groups by externalId instead of displayName" checked={groups} onChange={setGroups} />
    </ChangeDialog>
  );
}

function TryToken({ onClose }: { onClose: () => void }) {
  const { api } = useSession();
  const [jwt, setJwt] = useState('');
  const [tried, setTried] = useState<TriedToken>();
  const { submit, error } = useSubmit(async () => {
    setTried(undefined);
    const answer = await api.ask<TriedToken>(`${service}/try-token`, { jwt: jwt.trim().replace(/^Bearer /, '') });
    if (answer.cause) throw new Error(`Token rejected: ${answer.cause}`);
    setTried(answer);
  });
  return (
    <Dialog title="Test a token" onClose={onClose}>
      <form onSubmit={submit}>
        <TextField
          label="Token"
          rows={4}
          required
          value={jwt}
          onInput={setJwt}
          hint="A JWT issued by one of your identity providers."
        />
        <FormError error={error} />
        <div role="status">
          {tried && (
            <p class="banner good">
              Valid for <Name>{tried.principal_id}</Name>
              {tried.name && withNames` (${tried.name})`} <Until at={tried.until} />. Groups:{' '}
              <Names all={tried.groups} />
              {tried.groups_unknown ? 'unknown, because the token omits them' : tried.groups.length === 0 && 'none'}
            </p>
          )}
        </div>
        <footer>
          <button type="submit" class="primary">
            Test token
          </button>
        </footer>
      </form>
    </Dialog>
  );
}
