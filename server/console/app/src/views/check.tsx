// May somebody do something, and why: the path from the principal to the resource.
import { CircleCheck, CircleX } from 'lucide';
import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Values } from '../api';
import { everyone } from '../everyone';
import type { Explanation, Source } from '../messages';
import { Given } from '../parts/access';
import { Button } from '../parts/buttons';
import { Closed } from '../parts/closed';
import { Who, Why, hasEndedByItself } from '../parts/events';
import { Checkbox, LookAlikes, NameField, ResourceField, TextField } from '../parts/fields';
import { GrantDialog } from '../parts/grant';
import { Icon } from '../parts/icon';
import { Head } from '../parts/layout';
import { Redacted } from '../parts/links';
import {
  BoldName,
  Link,
  Name,
  NamedResource,
  NamesFact,
  PermissionName,
  Principal,
  Resource,
  RoleName,
  Time,
  Until,
  withNames,
} from '../parts/names';
import { Empty, Shown } from '../parts/states';
import { useRead } from '../reading';
import { useAddress, useSession } from '../session';

/** askedAs is who a question is about, as the address has it. */
const askedAs = (principal: string): Values =>
  principal === everyone ? { everyone: true, principal: undefined } : { principal, everyone: undefined };

export function CheckView() {
  const { query, set } = useAddress();

  const { principal, permission, uri, actor, values, parents } = query;
  const inAddress = { principal, permission, uri, actor, values, parents };
  // The form edits a copy, so that the check runs only when it is submitted.
  const [draft, setDraft] = useState(inAddress);
  const [isVisitor, setVisitor] = useState(!!query.everyone);
  useEffect(() => {
    setDraft(inAddress);
    setVisitor(!!query.everyone);
  }, [...Object.values(inAddress), query.everyone]);
  const edit = (name: keyof typeof draft, value: string) => setDraft((old) => ({ ...old, [name]: value }));
  const field = (name: keyof typeof draft) => ({
    value: draft[name] ?? '',
    onInput: (text: string) => edit(name, text),
  });
  const who = query.everyone ? everyone : principal;
  const hasOptions = !!(query.everyone || actor || values || parents);
  return (
    <>
      <Head title="Check access" hint="Run a permission check, and see why it is allowed or denied." />
      <form
        class="question card"
        onSubmit={(event) => {
          event.preventDefault();
          const { principal = '', ...rest } = draft;
          set({ ...askedAs(isVisitor ? everyone : principal), ...rest });
        }}
      >
        <NameField
          label="Principal"
          kinds={['principals', 'groups']}
          required={!isVisitor}
          value={draft.principal ?? ''}
          onInput={(name) => {
            edit('principal', name);
            setVisitor(false);
          }}
          placeholder="usr_123"
        />
        <NameField
          label="Permission"
          kinds={['permissions']}
          required
          {...field('permission')}
          placeholder="document.write"
        />
        <ResourceField label="Resource" {...field('uri')} placeholder="/project/456" />
        <button type="submit" class="primary">
          Check
        </button>
        <details open={hasOptions}>
          <summary>More options</summary>
          <div class="thirds">
            <NameField
              label="Actor"
              kinds={['principals']}
              {...field('actor')}
              placeholder="agent:invoices"
              hint="Acts for the principal. Both must be allowed."
            />
            <TextField
              label="Condition values"
              {...field('values')}
              placeholder="amount=300, region=eu"
              hint="Attributes for roles with conditions."
            />
            <TextField
              label="Parents"
              rows={2}
              {...field('parents')}
              placeholder="/ws/1/folder/3"
              hint="Links for this check only. One PARENT or CHILD=PARENT per line."
            />
            <Checkbox
              label="Check as an anonymous user"
              checked={isVisitor}
              onChange={(value) => {
                setVisitor(value);
                if (value) edit('principal', '');
              }}
            />
          </div>
        </details>
      </form>
      {who && permission && uri ? (
        <Answer {...inAddress} principal={who} permission={permission} uri={uri} />
      ) : (
        <Empty title="No check yet" icon={CircleCheck}>
          <p>Enter a principal, a permission and a resource to see the decision and the grants behind it.</p>
        </Empty>
      )}
    </>
  );
}

interface Asked {
  principal: string;
  permission: string;
  uri: string;
}

/** valuesOf reads values as people type them: amount=300, region=eu. */
const valuesOf = (text = '') =>
  Object.fromEntries(
    text
      .split(',')
      .filter((one) => one.trim())
      .map((one) => [one.split('=')[0]!.trim(), one.split('=').slice(1).join('=').trim()]),
  );

/** parentsOf reads one link from each line. A path can contain "=", so only one before a slash separates two paths. */
const parentsOf = (text: string) =>
  text
    .split('\n')
    .map((line) => line.trim())
    .filter(Boolean)
    .map((line) => {
      const [, child, parent = line] = /^(.*?) *= *(\/.*)$/.exec(line) ?? [];
      return { resource_uri: child, parent_uri: parent };
    });

function Answer({ actor, values, parents, ...asked }: Asked & { actor?: string; values?: string; parents?: string }) {
  const { api, me, project } = useSession();
  const { principal, permission, uri } = asked;
  const answer = useRead(`explain ${JSON.stringify([asked, actor, values, parents])}`, (signal) =>
    api.ask<Explanation>(
      '/access-service/v1/explanation',
      {
        project_name: project,
        permission,
        resource_uri: uri,
        values: valuesOf(values),
        parents: parents ? parentsOf(parents) : undefined,
        ...(actor ? { acting: { actor_id: actor, principal_id: principal } } : { principal_id: principal }),
      },
      signal,
    ),
  );
  return (
    <Shown reading={answer}>
      {(explained) => (
        <section class={`answer ${explained.allowed ? 'good' : 'bad'}`} aria-live="polite">
          <h2>
            <Icon of={explained.allowed ? CircleCheck : CircleX} />
            {explained.allowed ? 'Allowed' : 'Denied'}
          </h2>
          {(explained.redacted || explained.actor?.redacted) && (
            <Redacted>The decision takes them into account.</Redacted>
          )}
          {[explained, explained.actor].map((one, i) => {
            if (!one) return null;
            const who = i ? actor || me.api_key.actor_id! : principal;
            return (
              <>
                {explained.actor && (
                  <h3>
                    <Name>{who}</Name> {one.denial ? 'is denied' : 'is allowed'}
                  </h3>
                )}
                <Reasons {...asked} principal={who} explained={one} />
              </>
            );
          })}
        </section>
      )}
    </Shown>
  );
}

/** Reasons say why one of those whom a question is about may do it, or not. */
function Reasons({ principal, permission, uri, explained }: Asked & { explained: Explanation }) {
  const { can } = useSession();
  const [isGranting, setGranting] = useState(false);
  const { sources, more_sources: more, denial, closed_resource: closed } = explained;
  return (
    <>
      {sources.map((source, i) => (
        <Path key={i} principal={principal} permission={permission} uri={uri} source={source} />
      ))}
      {more && <p class="muted">More grants allow this than are shown here.</p>}
      {closed && (
        <p>
          <Closed uri={closed} />
          {denial?.closed_off ? (
            <>
              : <Given source={denial.closed_off} /> on <Resource uri={denial.closed_off.resource_uri} /> does not apply
              there.
            </>
          ) : (
            ': grants on its parent resources do not apply.'
          )}
        </p>
      )}
      {denial?.closed_parent && (
        <p>
          <Closed uri={denial.closed_parent.resource_uri} />: <Given source={denial.closed_parent.source} /> on{' '}
          <Resource uri={denial.closed_parent.source.resource_uri} /> does not pass through it.
        </p>
      )}
      {denial && (
        <div class="card">
          <Denial denial={denial} principal={principal} permission={permission} uri={uri} />
          {!cannotHelp.includes(denial.reason) && can('principal.assignment.create') && (
            <Button label="Grant access" onClick={() => setGranting(true)} />
          )}
        </div>
      )}
      {isGranting && (
        <GrantDialog principal={principal} resource={uri} permission={permission} onClose={() => setGranting(false)} />
      )}
    </>
  );
}

/** Where a grant does not help, or would go around a condition. */
const cannotHelp = ['STOPPED', 'CONDITION_NOT_MET'];

/** stepsOf lists the resources through which a grant reaches the requested one, by paths and links. */
function stepsOf({ resource_uri: granted, links = [], more_links: isCut }: Source, uri: string) {
  const steps: [label: string, uri?: string][] = [['Granted on', granted]];
  const descend = (to: string) => steps.at(-1)![1] !== to && steps.push(['Applies to', to]);
  if (isCut) steps.push(['More links']);
  for (const link of [...links].reverse()) {
    if (link.parent_uri) descend(link.parent_uri);
    steps.push([link.resource_uri ? 'Linked child' : 'Redacted link', link.resource_uri]);
  }
  descend(uri);
  return steps;
}

const Step = ({ label, to }: { label: string; to: ComponentChildren }) => (
  <li>
    <small>{label}</small>
    {to}
  </li>
);

/** Path draws how a grant leads from the principal to the resource. */
function Path({ principal, permission, uri, source }: Asked & { source: Source }) {
  const [role] = source.roles;
  return (
    <div class="way card">
      <ol class="path-steps">
        <Step label="Principal" to={<Principal id={principal} />} />
        {source.everyone && principal !== everyone && <Step label="Included in" to={<Principal id={everyone} />} />}
        {source.groups.map((group) => (
          <Step key={group} label="Member of" to={<Principal id={group} />} />
        ))}
        {role && source.permissions.length === 0 && (
          <Step label="Role" to={<Given source={{ roles: [role], permissions: [] }} />} />
        )}
        {source.permissions.length === 0 &&
          source.included_roles.map((inner) => (
            <Step key={inner.id} label="Included role" to={<RoleName name={inner.name} />} />
          ))}
        <Step label="Permission" to={<PermissionName name={permission} />} />
        {stepsOf(source, uri).map(([label, on]) => (
          <Step label={label} to={on ? <NamedResource uri={on} /> : '…'} />
        ))}
      </ol>
      {source.granted && (
        <p class="muted">
          Granted <Time at={source.granted.time} /> <Who event={source.granted} />
          <Why event={source.granted} />
        </p>
      )}
      {source.until && (
        <p class="muted">
          This access is valid <Until at={source.until} />.
        </p>
      )}
    </div>
  );
}

function Denial({ principal, permission, uri, denial }: Asked & { denial: NonNullable<Explanation['denial']> }) {
  const { parents } = useAddress().query;
  const reasons = {
    NO_SUCH_PERMISSION: (
      <>
        There is no permission <BoldName name={permission} /> in this project.
      </>
    ),
    HOLDS_NOTHING: (
      <>
        <Name>{principal}</Name> has no grants in this project.
        {principal !== everyone && ' Check the spelling of the name.'}
      </>
    ),
    HELD_ELSEWHERE: withNames`${principal} has this permission, but only on other resources.`,
    NOT_HELD: (
      <>
        <Name>{principal}</Name> does not have this permission on any resource.{' '}
        {principal === everyone ? (
          <Link to="everyone">View current access</Link>
        ) : (
          <Link to="principal" with={{ id: principal }}>
            View current access
          </Link>
        )}
      </>
    ),
    STOPPED: withNames`${principal} is stopped, so all its checks are denied.`,
    CONDITION_NOT_MET: null, // which the next lines say
  };
  /** again links to the same check with another name in one of its fields. */
  const again = (field: keyof Asked) => (name: string) => {
    const { principal: who, ...rest } = { principal, permission, uri, [field]: name };
    return (
      <Link to="check" with={{ ...askedAs(who), ...rest, parents }}>
        <Name>{name}</Name>
      </Link>
    );
  };
  return (
    <>
      {reasons[denial.reason] && <p>{reasons[denial.reason]}</p>}
      {denial.unmet_conditions?.map(({ role, resource_uri: on, condition, name, value }) => (
        <p>
          <RoleName name={role.name} /> on <Resource uri={on} /> requires {condition}, but {name}{' '}
          {value == null ? 'is missing' : <>is {value || 'empty'}</>}.
          {value != null && /^\S+ (?:is|is not|[<>]=?) \$/.test(condition) && ' The check must send both values.'}
        </p>
      ))}
      <LookAlikes uri={uri} link={again('uri')} />
      <dl class="facts">
        <NamesFact label="Did you mean" all={denial.similar_permissions} as={again('permission')} />
        <NamesFact label="Did you mean" all={denial.similar_principals} as={again('principal')} />
        <NamesFact
          label={denial.held_conditionally ? 'Allowed with conditions on' : 'Allowed on'}
          all={denial.held_on}
          as={(other) => <NamedResource uri={other} />}
        />
        <NamesFact
          label="Roles with this permission"
          all={denial.roles.map((role) => role.name)}
          as={(name) => <RoleName name={name} />}
        />
        {denial.revoked && (
          <>
            <dt>Access lost</dt>
            <dd>
              <Time at={denial.revoked.time} />{' '}
              {denial.revoked.changes.some((change) => hasEndedByItself(denial.revoked!, change)) ? (
                '(expired)'
              ) : (
                <Who event={denial.revoked} />
              )}
              <Why event={denial.revoked} />
            </dd>
          </>
        )}
      </dl>
    </>
  );
}
