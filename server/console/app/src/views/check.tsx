// May somebody do something, and why: the path from the principal to the resource.
import { CircleCheck, CircleX } from 'lucide';
import { useEffect, useState } from 'preact/hooks';
import type { Values } from '../api';
import { everyone } from '../everyone';
import type { Explanation, Source } from '../messages';
import { Given } from '../parts/access';
import { Closed } from '../parts/closed';
import { Who, Why, hasEndedByItself } from '../parts/events';
import { Checkbox, LookAlikes, NameField, TextField } from '../parts/fields';
import { GrantDialog } from '../parts/grant';
import { Icon } from '../parts/icon';
import { Redacted } from '../parts/links';
import {
  If,
  Link,
  Listed,
  Name,
  NamedResource,
  PermissionName,
  Principal,
  Resource,
  RoleName,
  Time,
  Until,
} from '../parts/names';
import { Empty, Shown } from '../parts/states';
import { useRead } from '../reading';
import { useAddress, useSession } from '../session';

/** askedAs is who a question is about, as the address has it. */
const askedAs = (principal: string): Values =>
  principal === everyone ? { everyone: true, principal: undefined } : { principal, everyone: undefined };

export function CheckView() {
  const { query, set } = useAddress();
  const [principal, setPrincipal] = useState(query.principal ?? '');
  const [isVisitor, setVisitor] = useState(!!query.everyone);
  const [permission, setPermission] = useState(query.permission ?? '');
  const [uri, setUri] = useState(query.uri ?? '');
  const [actor, setActor] = useState(query.actor ?? '');
  const [values, setValues] = useState(query.values ?? '');
  const [parents, setParents] = useState(query.parents ?? '');
  useEffect(() => {
    setPrincipal(query.principal ?? '');
    setVisitor(!!query.everyone);
    setPermission(query.permission ?? '');
    setUri(query.uri ?? '');
    setActor(query.actor ?? '');
    setValues(query.values ?? '');
    setParents(query.parents ?? '');
  }, [query.principal, query.everyone, query.permission, query.uri, query.actor, query.values, query.parents]);
  const who = query.everyone ? everyone : query.principal;
  const hasOptions = !!(query.everyone || query.actor || query.values || query.parents);
  const isAsked = !!who && !!query.permission && !!query.uri;
  return (
    <>
      <header class="head">
        <div>
          <h1>Check access</h1>
          <p class="muted">Run a permission check, and see why it is allowed or denied.</p>
        </div>
      </header>
      <form
        class="question card"
        onSubmit={(event) => {
          event.preventDefault();
          set({ ...askedAs(isVisitor ? everyone : principal), permission, uri, actor, values, parents });
        }}
      >
        <NameField
          label="Principal"
          kinds={['principals', 'groups']}
          required={!isVisitor}
          value={principal}
          onInput={(name) => {
            setPrincipal(name);
            setVisitor(false);
          }}
          placeholder="usr_123"
        />
        <NameField
          label="Permission"
          kinds={['permissions']}
          required
          value={permission}
          onInput={setPermission}
          placeholder="document.write"
        />
        <NameField
          label="Resource"
          kinds={['resource_uris']}
          required
          value={uri}
          onInput={setUri}
          placeholder="/project/456"
        />
        <button type="submit" class="primary">
          Check
        </button>
        <details open={hasOptions}>
          <summary>More options</summary>
          <div class="thirds">
            <NameField
              label="Actor"
              kinds={['principals']}
              value={actor}
              onInput={setActor}
              placeholder="agent:invoices"
              hint="Acts for the principal. Both must be allowed."
            />
            <TextField
              label="Condition values"
              value={values}
              onInput={setValues}
              placeholder="amount=300, region=eu"
              hint="Attributes for roles with conditions."
            />
            <TextField
              label="Parents"
              rows={2}
              value={parents}
              onInput={setParents}
              placeholder="/ws/1/folder/3"
              hint="Links for this check only. One PARENT or CHILD=PARENT per line."
            />
            <Checkbox
              label="Check as an anonymous user"
              checked={isVisitor}
              onChange={(value) => {
                setVisitor(value);
                if (value) setPrincipal('');
              }}
            />
          </div>
        </details>
      </form>
      {!isAsked && (
        <Empty title="No check yet" icon={CircleCheck}>
          <p>Enter a principal, a permission and a resource to see the decision and the grants behind it.</p>
        </Empty>
      )}
      {isAsked && (
        <Answer
          principal={who}
          permission={query.permission!}
          uri={query.uri!}
          actor={query.actor}
          values={query.values}
          parents={query.parents}
        />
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
            <button type="button" onClick={() => setGranting(true)}>
              Grant access
            </button>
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

/** Path draws how a grant leads from the principal to the resource. */
function Path({
  principal,
  permission,
  uri,
  source,
}: {
  principal: string;
  permission: string;
  uri: string;
  source: Source;
}) {
  const [role] = source.roles;
  return (
    <div class="way card">
      <ol class="path-steps">
        <li>
          <small>Principal</small>
          <Principal id={principal} />
        </li>
        {source.everyone && principal !== everyone && (
          <li>
            <small>Included in</small>
            <Principal id={everyone} />
          </li>
        )}
        {source.groups.map((group) => (
          <li key={group}>
            <small>Member of</small>
            <Principal id={group} />
          </li>
        ))}
        {role && source.permissions.length === 0 && (
          <li>
            <small>Role</small>
            <RoleName name={role.name} />
            <If all={role.conditions} />
          </li>
        )}
        {source.permissions.length === 0 &&
          source.included_roles.map((inner) => (
            <li key={inner.id}>
              <small>Included role</small>
              <RoleName name={inner.name} />
            </li>
          ))}
        <li>
          <small>Permission</small>
          <PermissionName name={permission} />
        </li>
        {stepsOf(source, uri).map(([label, on]) => (
          <li>
            <small>{label}</small>
            {on ? <NamedResource uri={on} /> : '…'}
          </li>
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

function Denial({
  denial,
  principal,
  permission,
  uri,
}: {
  denial: NonNullable<Explanation['denial']>;
  principal: string;
  permission: string;
  uri: string;
}) {
  const { parents } = useAddress().query;
  const reasons = {
    NO_SUCH_PERMISSION: (
      <>
        There is no permission{' '}
        <b>
          <Name>{permission}</Name>
        </b>{' '}
        in this project.
      </>
    ),
    HOLDS_NOTHING: (
      <>
        <Name>{principal}</Name> has no grants in this project.
        {principal !== everyone && ' Check the spelling of the name.'}
      </>
    ),
    HELD_ELSEWHERE: (
      <>
        <Name>{principal}</Name> has this permission, but only on other resources.
      </>
    ),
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
    STOPPED: (
      <>
        <Name>{principal}</Name> is stopped, so all its checks are denied.
      </>
    ),
    CONDITION_NOT_MET: null, // which the next lines say
  };
  const again = (question: Values, name: string) => (
    <Link to="check" with={{ ...question, parents }}>
      <Name>{name}</Name>
    </Link>
  );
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
      <LookAlikes uri={uri} link={(name) => again({ ...askedAs(principal), permission, uri: name }, name)} />
      <dl class="facts">
        {denial.similar_permissions.length > 0 && (
          <>
            <dt>Did you mean</dt>
            <dd>
              <Listed>
                {denial.similar_permissions.map((name) =>
                  again({ ...askedAs(principal), permission: name, uri }, name),
                )}
              </Listed>
            </dd>
          </>
        )}
        {denial.similar_principals.length > 0 && (
          <>
            <dt>Did you mean</dt>
            <dd>
              <Listed>
                {denial.similar_principals.map((name) => again({ principal: name, permission, uri }, name))}
              </Listed>
            </dd>
          </>
        )}
        {denial.held_on.length > 0 && (
          <>
            <dt>{denial.held_conditionally ? 'Allowed with conditions on' : 'Allowed on'}</dt>
            <dd>
              <Listed>
                {denial.held_on.map((other) => (
                  <NamedResource uri={other} />
                ))}
              </Listed>
            </dd>
          </>
        )}
        {denial.roles.length > 0 && (
          <>
            <dt>Roles with this permission</dt>
            <dd>
              <Listed>
                {denial.roles.map((role) => (
                  <RoleName name={role.name} />
                ))}
              </Listed>
            </dd>
          </>
        )}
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
