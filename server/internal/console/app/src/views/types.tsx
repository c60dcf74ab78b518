// The resource types of a project, what does not fit them, and whether that is rejected.
import { Shapes } from 'lucide';
import { useState } from 'preact/hooks';
import { everyone } from '../everyone';
import type { StoredTypeError, TypeErrors } from '../messages';
import { Button } from '../parts/buttons';
import { ChangeDialog } from '../parts/dialog';
import { Head, Table } from '../parts/layout';
import { Link, Name, Names, PathName, PermissionName, Principal, Resource, RoleName, Time } from '../parts/names';
import { typesPath, type StoredTypes } from '../parts/row';
import { Empty, Paged, Shown, Warning } from '../parts/states';
import { apply } from '../parts/taking';
import { usePages, useRead } from '../reading';
import { useSession } from '../session';
import { parseSchema, type Schema } from '../types';
import { count, number } from '../words';

export function TypesView() {
  const { api, project } = useSession();
  const stored = useRead('types', (signal) => api.get<StoredTypes>(typesPath, { project_name: project }, signal));
  if (stored.data?.resource_types?.types.length)
    return <Types schema={parseSchema(stored.data.resource_types)} isEnforced={!!stored.data.enforced} />;
  return (
    <>
      <Head title="Resource types" />
      <Shown reading={stored}>
        {() => (
          <Empty title="No resource types" icon={Shapes}>
            <p>
              Declare <code>types</code> in a policy file. remit then reports paths that do not fit, and the console
              asks for the parents and values that a check needs.
            </p>
          </Empty>
        )}
      </Shown>
    </>
  );
}

function Types({ schema, isEnforced }: { schema: Schema; isEnforced: boolean }) {
  const { api, project, tenants, can, announce } = useSession();
  const [isSwitching, setSwitching] = useState(false);
  const named = { project_name: project };
  const requests = useRead('type errors', (signal) =>
    api.get<TypeErrors>('/usage-service/v1/type-errors', named, signal),
  );
  const stored = usePages('stored type errors', async (cursor, signal) => {
    const page = await api.ask<{ errors: StoredTypeError[]; pagination: { next_cursor: string } | null }>(
      '/access-service/v1/stored-type-errors',
      { ...named, pagination: { limit: 50, cursor } },
      signal,
    );
    return { items: page.errors, next: page.pagination?.next_cursor ?? '' };
  });
  const failed = Number(requests.data?.count);
  const misfits = stored.data?.length ?? 0;
  const misfitCount = `${stored.more ? 'At least ' : ''}${count(misfits, 'stored record does', 'stored records do')} not fit.`;
  const action = isEnforced ? 'Stop enforcing' : 'Enforce types';
  return (
    <>
      <Head
        title={
          <>
            Resource types{' '}
            <span class={`tag ${isEnforced ? 'good' : ''}`}>{isEnforced ? 'enforced' : 'report only'}</span>
          </>
        }
        hint={`Checks and writes that do not fit are ${isEnforced ? 'rejected' : 'counted, and still work'}. To change the types, apply a policy file.`}
      >
        {can('permission.create') && can('permission.update') && tenants.length === 0 && (
          <Button label={action} class={isEnforced ? '' : 'primary'} onClick={() => setSwitching(true)} />
        )}
      </Head>
      <section aria-label="Types">
        <Table
          caption="Resource types"
          rows={schema.types}
          keyOf={(type) => type.name}
          class="types"
          columns={{
            Type: ({ name }) => (
              <Link to="check" with={{ type: name }} class="name">
                {name}
              </Link>
            ),
            Path: ({ path, subpaths, parents, links }) => (
              <>
                <code>{path}</code>
                {subpaths && <small>and every path below</small>}
                {parents.map(({ resource_uri: child, parent_uri: parent }) => (
                  <small>
                    Parent {child && ['of ', <code>{child}</code>, ': ']}
                    <code>{parent}</code>
                  </small>
                ))}
                {links.length > 0 && <small>Can be linked to {links.join(', ')}</small>}
              </>
            ),
            Values: ({ values }) =>
              Object.entries(values).map((value) => (
                <div>
                  <code>{value.join(': ')}</code>
                </div>
              )),
            Permissions: (type) => <Names all={type.permissions} as={(name) => <PermissionName name={name} />} />,
          }}
        />
        {schema.requestValues.length > 0 && (
          <p class="muted more">
            Request values: {schema.requestValues.map(({ name, kind }) => `${name} (${kind})`).join(', ')}
          </p>
        )}
      </section>
      <section aria-labelledby="requests">
        <h2 id="requests">Type errors in requests</h2>
        <Shown reading={requests}>
          {({ rejected, groups, nodes_started: started, missing_nodes: missing }) => (
            <>
              <p class="muted">
                {count(failed, 'request')} did not fit{failed > 0 && `, ${number(rejected)} rejected`}. Counts restart
                when the types change. Requests may be missing from before a node last began counting (
                <Time at={started} />
                ).
              </p>
              {missing.length > 0 && (
                <Warning>
                  These numbers are incomplete: {count(missing.length, 'node')} did not respond, or left without handing
                  over counts.
                </Warning>
              )}
              {groups.length > 0 && (
                <Table
                  caption="Type errors in requests"
                  class="errors"
                  rows={groups}
                  keyOf={(group) => group.call + group.example.message}
                  columns={{
                    Example: (group) => <bdi>{group.example.message}</bdi>,
                    Call: (group) => group.call,
                    Count: (group) => number(group.count),
                    Last: (group) => <Time at={group.last_time} />,
                  }}
                />
              )}
            </>
          )}
        </Shown>
      </section>
      <section aria-labelledby="stored">
        <h2 id="stored">Type errors in stored data</h2>
        <Paged pages={stored} empty={<p class="muted">All stored data fits.</p>}>
          {(errors) => (
            <>
              <p class="muted">{misfitCount}</p>
              <Table
                caption="Type errors in stored data"
                class="errors"
                rows={errors}
                keyOf={(one) => JSON.stringify(one)}
                columns={{ Error: (one) => <bdi>{one.error.message}</bdi>, Record: (one) => <Misfit {...one} /> }}
              />
            </>
          )}
        </Paged>
      </section>
      {isSwitching && (
        <ChangeDialog
          title={action}
          action={action}
          isDangerous={isEnforced || failed > 0}
          onClose={() => setSwitching(false)}
          run={async (motive) => {
            await apply(api, [{ set_resource_types: { enforced: !isEnforced } }], motive, project);
            announce(isEnforced ? 'Type errors are now only reported.' : 'Types are now enforced.');
          }}
        >
          <p>
            Checks and writes in <Name>{project}</Name> that do not fit the types will{' '}
            {isEnforced
              ? 'work again, and only be counted. A check on a misspelt path can then be allowed.'
              : 'be rejected. Stored data stays, and can still be revoked.'}
          </p>
          {!isEnforced && (
            <>
              {failed > 0 && <Warning>{count(failed, 'request')} did not fit. Such requests will fail.</Warning>}
              {misfits > 0 && <Warning>{misfitCount}</Warning>}
              {(!requests.data || requests.data.missing_nodes.length > 0 || !stored.data) && (
                <Warning>Not all type errors could be read, so there may be more.</Warning>
              )}
            </>
          )}
        </ChangeDialog>
      )}
    </>
  );
}

const recordNames: Record<string, string> = {
  GRANT: 'Grant to',
  RESOURCE_STOP: 'Stop of',
  RESOURCE: 'Closed resource',
  DISPLAY_NAME: 'Display name of',
  LINK: 'Link of',
  LIMITED_LINK: 'Link of',
  ROLE: 'Role',
  PERMISSION: 'Requirement of',
};

/** Misfit links to the page on which a record can be changed. */
function Misfit({ record_type: type, name, everyone: isEveryone, error: { resource_uri: uri } }: StoredTypeError) {
  const hasPrincipal = type === 'GRANT' || type === 'RESOURCE_STOP';
  return (
    <>
      {recordNames[type]}{' '}
      {type === 'ROLE' ? (
        <RoleName name={name} />
      ) : type === 'PERMISSION' ? (
        <PermissionName name={name} />
      ) : type === 'GROUP' ? (
        <Principal id={name} />
      ) : (
        <>
          {hasPrincipal && [<Principal id={isEveryone ? everyone : name} />, ' on ']}
          {uri.includes('*') ? <PathName uri={uri} /> : <Resource uri={uri} />}
        </>
      )}
    </>
  );
}
