// May somebody do something: the form of a check, and its decision.
import { CircleCheck, CircleHelp, CircleX } from 'lucide';
import { useEffect, useState } from 'preact/hooks';
import { queryOf } from '../api';
import { calledIn, isNameable } from '../display';
import { everyone } from '../everyone';
import type { Explanation } from '../messages';
import { Checkbox, NameField, Namesakes, ResourceField, TextField } from '../parts/fields';
import { Icon } from '../parts/icon';
import { Head } from '../parts/layout';
import { Redacted } from '../parts/links';
import { Link, PrincipalName } from '../parts/names';
import { Mismatch, RowFields, missingText, useSchema } from '../parts/row';
import { Empty, Loading, Shown } from '../parts/states';
import { useFound } from '../parts/suggestions';
import { useRead } from '../reading';
import { useAddress, useSession } from '../session';
import { bind, missingIn, type Schema } from '../types';
import { Again, Cause, CauseText, askedAs, type Asked } from './cause';
import { Reasons } from './explanation';
import { TenantField } from '../parts/tenant';

export function CheckView() {
  const { query, set, go } = useAddress();
  // Each submission starts with an empty answer, also for the same check.
  const [round, setRound] = useState(0);
  const schema = useSchema();
  const { principal, permission, uri, actor, values, parents, type, row, request } = query;
  const inAddress = { principal, permission, uri, actor, values, parents, type, row, request };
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
  const namesakes = calledIn(
    useFound(query.tenant && principal && isNameable(principal) ? principal : ''),
    principal ?? '',
  );
  const who = query.everyone ? everyone : principal;
  useEffect(() => void (namesakes.length === 1 && set({ principal: namesakes[0] })), [namesakes.join()]);
  const hasOptions = !!(query.everyone || actor || values || parents);
  return (
    <>
      <Head title="Check access" hint="Run a permission check, and see why it is allowed or denied." />
      <div class="filters">
        <TenantField />
      </div>
      <form
        class="question card"
        onSubmit={(event) => {
          event.preventDefault();
          const { principal = '', ...rest } = draft;
          const next = { ...query, ...askedAs(isVisitor ? everyone : principal), ...rest, type: undefined };
          setRound(round + 1);
          if (queryOf(next) !== queryOf(query)) go('check', next);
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
        <ResourceField
          label="Resource"
          value={draft.uri ?? ''}
          onInput={(uri) => setDraft((old) => ({ ...old, uri, type: undefined, row: undefined }))}
          placeholder={`${query.tenant ?? ''}/project/456`}
        />
        {schema.types.length > 0 && (
          <RowFields schema={schema} draft={draft} onChange={(row) => setDraft({ ...draft, ...row })} hasPath />
        )}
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
        schema.isRead ? (
          <Answer key={round} {...inAddress} schema={schema} principal={who} permission={permission} uri={uri} />
        ) : (
          <Loading />
        )
      ) : (
        <Empty title="No check yet" icon={CircleCheck}>
          <p>
            {type && who && permission
              ? 'Fill in the required columns to complete the path, or paste the row. Then choose Check.'
              : 'Enter a principal, a permission and a resource to see the decision and the grants behind it.'}
          </p>
        </Empty>
      )}
    </>
  );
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

interface AnswerProps extends Asked {
  schema: Schema;
  actor?: string;
  values?: string;
  parents?: string;
  row?: string;
  request?: string;
}

function Answer({ schema, principal, permission, uri, actor, values, parents = '', row, request }: AnswerProps) {
  const { api, me, project } = useSession();
  const asked = { principal, permission, uri };
  const bound = bind(schema, uri, { row, request });
  const namesakes = calledIn(useFound(isNameable(principal) ? principal : ''), principal);
  const links = [...bound.parents, ...parentsOf(parents)];
  const sent = { values: { ...bound.values, ...valuesOf(values) }, parents: links.length > 0 ? links : undefined };
  const answer = useRead(`explain ${JSON.stringify([asked, actor, sent])}`, (signal) =>
    api.ask<Explanation>(
      '/access-service/v1/explanation',
      {
        project_name: project,
        permission,
        resource_uri: uri,
        ...sent,
        ...(actor ? { acting: { actor_id: actor, principal_id: principal } } : { principal_id: principal }),
      },
      signal,
    ),
  );
  return (
    <Shown reading={answer}>
      {(explained) => {
        const { allowed, cause, omitted, type_error: mismatch } = explained;
        const denial = explained.denial ?? explained.actor?.denial;
        const dependsOn = missingText(omitted?.type, missingIn(bound, omitted));
        const isOpen = !allowed && (!!dependsOn || namesakes.length > 0);
        const reasons = [explained, explained.actor].map((one, i) => {
          if (!one) return null;
          const who = i ? actor || me.api_key.actor_id! : principal;
          return (
            <>
              {explained.actor && (
                <h3>
                  <PrincipalName id={who} /> {one.denial ? 'is denied' : 'is allowed'}
                </h3>
              )}
              {i > 0 && explained.denial && one.denial?.cause && <CauseText cause={one.denial.cause} />}
              <Reasons {...asked} principal={who} explained={one} />
            </>
          );
        });
        return (
          <section class={`answer ${allowed ? 'good' : isOpen ? 'warn' : 'bad'}`} aria-live="polite">
            <h2>
              <Icon of={allowed ? CircleCheck : isOpen ? CircleHelp : CircleX} />
              {allowed ? 'Allowed' : isOpen ? 'More information needed' : 'Denied'}
            </h2>
            <Mismatch error={mismatch} />
            {!allowed && (
              <Namesakes all={namesakes} name={principal} link={(id) => <Again field="principal" name={id} />} />
            )}
            {(explained.redacted || explained.actor?.redacted) && (
              <Redacted>The decision takes them into account.</Redacted>
            )}
            {dependsOn && (
              <p class="banner warn">
                The answer depends on <strong>{dependsOn}</strong>.{' '}
                {schema.types.length > 0
                  ? 'Fill in the fields above, and choose None where there is no value.'
                  : 'Enter the parents and values under More options.'}
              </p>
            )}
            {denial && cause && <Cause denial={denial} cause={cause} uri={uri} isInDoubt={isOpen || !!mismatch} />}
            {cause ? (
              <details>
                <summary>Full explanation</summary>
                <div class="reasons">{reasons}</div>
              </details>
            ) : (
              reasons
            )}
            {bound.type && (
              <p>
                <Link to="resource" with={{ uri, permission, row, request }}>
                  Who has access to this {bound.type.name}?
                </Link>
              </p>
            )}
          </section>
        );
      }}
    </Shown>
  );
}
