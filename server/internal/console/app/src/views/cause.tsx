// The one cause of a denial as the node names it, and the node's remedy.
import { useState } from 'preact/hooks';
import type { Values } from '../api';
import { everyone } from '../everyone';
import type { Denial, DenialCause } from '../messages';
import { Button } from '../parts/buttons';
import { Who, Why } from '../parts/events';
import { LookAlikes } from '../parts/fields';
import { GrantDialog } from '../parts/grant';
import { WhyCommand } from '../parts/mapped';
import { Link, Name, NamesFact, PrincipalName, Time } from '../parts/names';
import { StartDialog, useMayStart } from '../parts/stops';
import { useAddress, useSession } from '../session';

export interface Asked {
  principal: string;
  permission: string;
  uri: string;
}

/** askedAs is who a question is about, as the address has it. */
export const askedAs = (principal: string): Values =>
  principal === everyone ? { everyone: true, principal: undefined } : { principal, everyone: undefined };

/** Again links to the same check with another name in one of its fields. A row is carried only to the same resource. */
export function Again({ field, name }: { field: keyof Asked | 'actor'; name: string }) {
  const { query } = useAddress();
  const changed = field === 'principal' ? askedAs(name) : { [field]: name };
  const row = field === 'uri' ? undefined : query.row;
  return (
    <Link to="check" with={{ ...query, ...changed, row }}>
      {field === 'principal' || field === 'actor' ? <PrincipalName id={name} /> : <Name>{name}</Name>}
    </Link>
  );
}

/** CauseText is the node's sentence, with the change that created the obstacle. */
export function CauseText({ cause: { code, message, advice, facts } }: { cause: DenialCause }) {
  // The message of an expiry has its time, and nobody made that change.
  const event = code.endsWith('_EXPIRED') ? undefined : facts.event;
  return (
    <>
      <p class="cause">{message}</p>
      {event && (
        <p class="muted">
          Changed <Time at={event.time} /> <Who event={event} />
          <Why event={event} />
        </p>
      )}
      {advice && <p class="muted">{advice}</p>}
    </>
  );
}

interface CauseProps {
  denial: Denial;
  cause: DenialCause;
  uri: string;
  /** Whether the check lacks something or has a mistake, so that the access may exist already. */
  isInDoubt: boolean;
}

export function Cause({ denial, cause, uri, isInDoubt }: CauseProps) {
  const again = (field: keyof Asked | 'actor') => (name: string) => <Again field={field} name={name} />;
  return (
    <div class="card" role="group" aria-label="Cause">
      <CauseText cause={cause} />
      <LookAlikes uri={uri} link={again('uri')} />
      <dl class="facts">
        <NamesFact label="Check instead" all={denial.similar_permissions} as={again('permission')} />
        <NamesFact
          label="Check instead"
          all={denial.similar_principals}
          as={again(cause.facts.actor ? 'actor' : 'principal')}
        />
      </dl>
      {cause.remedy === 'START' && <Start cause={cause} />}
      {cause.remedy === 'GRANT' && !isInDoubt && <Grant cause={cause} />}
      {cause.remedy === 'CHANGE_ROW' && !isInDoubt && <ChangeRow principal={principalOf(cause)} />}
    </div>
  );
}

const principalOf = ({ facts }: DenialCause) => (facts.everyone ? everyone : facts.principal_id);

function Grant({ cause }: { cause: DenialCause }) {
  const { can } = useSession();
  const [isOpen, setOpen] = useState(false);
  const { permission, resource_uri: uri, required_by: requiredBy } = cause.facts;
  if (!can('principal.assignment.create')) return null;
  return (
    <>
      <Button label={requiredBy ? `Grant ${permission}` : 'Grant access'} onClick={() => setOpen(true)} />
      {isOpen && (
        <GrantDialog
          principal={principalOf(cause)}
          permission={permission}
          resource={uri}
          onClose={() => setOpen(false)}
        />
      )}
    </>
  );
}

function Start({ cause }: { cause: DenialCause }) {
  const mayStart = useMayStart();
  const [isOpen, setOpen] = useState(false);
  const { stop, permission, principal_id: id } = cause.facts;
  if (!stop) {
    return (
      <p>
        <Link to="principal" with={{ id }}>
          View the stop
        </Link>
      </p>
    );
  }
  return (
    <>
      {mayStart(stop) && <Button label="Lift stop" onClick={() => setOpen(true)} />}
      {isOpen && <StartDialog stop={stop} permission={permission} onClose={() => setOpen(false)} />}
    </>
  );
}

const ChangeRow = ({ principal }: { principal: string }) => (
  <div>
    <p class="muted">
      This project follows your application’s tables. To allow this, add or change a row there.
      {principal !== everyone && ' For the rows that this principal has, run:'}
    </p>
    {principal !== everyone && <WhyCommand of={[principal]} />}
  </div>
);
