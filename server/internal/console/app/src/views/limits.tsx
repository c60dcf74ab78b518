// How much the organisation may have, and how often its keys may call.
import { useState } from 'preact/hooks';
import type { Values } from '../api';
import { newest, useEdit } from '../editing';
import type { Amounts, RateLimits } from '../messages';
import { Button } from '../parts/buttons';
import { ChangeDialog } from '../parts/dialog';
import { TextField } from '../parts/fields';
import { Head } from '../parts/layout';
import { withNames } from '../parts/names';
import { Empty, Shown } from '../parts/states';
import { useRead } from '../reading';
import { useSession } from '../session';
import { bytes, number } from '../words';

const quotas: [keyof Amounts, string][] = [
  ['grants', 'Grants'],
  ['bytes', 'Memory per node'],
  ['keys', 'Active API keys'],
  ['projects', 'Projects (including built-in)'],
];

const rates: [keyof RateLimits, string, string][] = [
  ['checks', 'Checks', ''],
  ['bulk', 'Bulk requests', 'Searches, imports and transactions'],
  ['management', 'Other requests', ''],
];

export function LimitsView() {
  const { me } = useSession();
  if (!me.operator) {
    return (
      <>
        <header class="head">
          <h1>Limits</h1>
        </header>
        <Empty title="Viewing limits requires a cluster key">
          <p>
            An application that reaches a rate limit gets <code>RATE_LIMIT_EXCEEDED</code>, with the time to wait before
            retrying.
          </p>
        </Empty>
      </>
    );
  }
  return <Limits />;
}

function Limits() {
  const { api, me } = useSession();
  const [dialog, setDialog] = useState<'quotas' | 'rates'>();
  const organisation = `/organisation-service/v1/organisation/${me.organisation.id}`;
  const readQuotas = (consistency: Values, signal?: AbortSignal) =>
    api.get<{ quotas: Amounts; own_quotas: Amounts; usage: Amounts; token: string }>(
      `${organisation}/quotas`,
      consistency,
      signal,
    );
  const readRates = (consistency: Values, signal?: AbortSignal) =>
    api.get<{ limits: RateLimits; applied: RateLimits; token: string }>(
      '/organisation-service/v1/rate-limits',
      { organisation_id: me.organisation.id, ...consistency },
      signal,
    );
  const amounts = useRead('quotas', (signal) => readQuotas({}, signal));
  const limits = useRead('rates', (signal) => readRates({}, signal));
  const shown = (field: keyof Amounts, value: string) => (field === 'bytes' ? bytes(value) : number(value));
  return (
    <>
      <Head
        title="Limits"
        hint={withNames`Quotas and rate limits of organisation ${me.organisation.name || me.organisation.id}`}
      />
      <section aria-labelledby="quotas">
        <div class="head">
          <h2 id="quotas">Quotas</h2>
          <Button label="Edit quotas" onClick={() => setDialog('quotas')} />
        </div>
        <Shown reading={amounts}>
          {({ quotas: allowed, usage }) => (
            <ul class="meters card">
              {quotas.map(([field, label]) => {
                const share = Number(usage[field]) / Number(allowed[field]);
                return (
                  <li key={field}>
                    <span id={`quota-${field}`}>{label}</span>
                    <meter aria-labelledby={`quota-${field}`} min={0} max={1} high={0.8} value={share} />
                    <span>
                      {shown(field, usage[field])} of {shown(field, allowed[field])}
                    </span>
                  </li>
                );
              })}
            </ul>
          )}
        </Shown>
      </section>
      <section aria-labelledby="rates">
        <div class="head">
          <h2 id="rates">Rate limits per API key</h2>
          <Button label="Edit rate limits" onClick={() => setDialog('rates')} />
        </div>
        <Shown reading={limits}>
          {({ applied }) => (
            <dl class="facts card">
              {rates.map(([field, label, hint]) => (
                <>
                  <dt title={hint}>{label}</dt>
                  <dd>{applied[field] > 0 ? `${number(applied[field])} per minute` : 'Unlimited'}</dd>
                </>
              ))}
            </dl>
          )}
        </Shown>
      </section>
      {dialog === 'quotas' && amounts.data && (
        <Change
          title="Edit quotas"
          fields={quotas}
          values={amounts.data.own_quotas}
          read={() => readQuotas(newest).then(({ own_quotas: values, token }) => ({ values, token }))}
          hint="Enter 0 to use the default. Memory is in bytes."
          onClose={() => setDialog(undefined)}
          path={`${organisation}/quotas`}
          wrap={(values) => values}
        />
      )}
      {dialog === 'rates' && limits.data && (
        <Change
          title="Edit rate limits"
          fields={rates}
          values={limits.data.limits}
          read={() => readRates(newest).then(({ limits: values, token }) => ({ values, token }))}
          hint="Requests per minute. Enter 0 to use the cluster’s limit, or -1 for no limit."
          onClose={() => setDialog(undefined)}
          path="/organisation-service/v1/rate-limits"
          wrap={(values) => ({ organisation_id: me.organisation.id, limits: values })}
        />
      )}
    </>
  );
}

interface ChangeProps {
  title: string;
  fields: [string, string, string?][];
  values: object;
  /** read returns the values as they are now. */
  read: () => Promise<{ values: object; token: string }>;
  hint: string;
  path: string;
  wrap: (values: Record<string, string>) => object;
  onClose: () => void;
}

function Change({ title, fields, values, read, hint, path, wrap, onClose }: ChangeProps) {
  const { api, announce } = useSession();
  // Numbers above 2^53 would lose digits, so they stay text.
  const textsOf = (all: object) =>
    Object.fromEntries(fields.map(([field]) => [field, String((all as Record<string, string | number>)[field])]));
  const edit = useEdit({
    shown: textsOf(values),
    labels: Object.fromEntries(fields.map(([field, label]) => [field, label])),
    read: () => read().then((current) => ({ fields: textsOf(current.values), token: current.token })),
  });
  const texts = edit.fields;
  return (
    <ChangeDialog
      title={title}
      action="Save"
      onClose={onClose}
      run={async (motive) => {
        for (const [field, label] of fields) {
          if (!Number.isInteger(Number(texts[field])))
            throw new Error(`${label}: "${texts[field]}" is not an integer.`);
        }
        await edit.save((token) => api.write('PUT', path, { ...wrap(texts), unchanged_since: token }, motive));
        announce('Saved the limits.');
      }}
    >
      {fields.map(([field, label]) => (
        <TextField
          key={field}
          label={label}
          required
          value={texts[field]!}
          onInput={(text) => edit.set(field)(text.trim())}
        />
      ))}
      <p class="muted">{hint}</p>
    </ChangeDialog>
  );
}
