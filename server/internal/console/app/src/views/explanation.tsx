// The full explanation of a check: the path from the principal to the resource, the requirements, and what comes close.
import type { ComponentChildren } from 'preact';
import { everyone } from '../everyone';
import type { ChainEnd, Denial, Explanation, RequirementResult, ResourceLink, Source } from '../messages';
import { Given, pathOf } from '../parts/access';
import { Closed } from '../parts/closed';
import { Who, Why } from '../parts/events';
import { Alternatives } from '../parts/requirements';
import { Chain, Edge, LimitTags } from '../parts/links';
import { WhyCommand, useIsMapped } from '../parts/mapped';
import {
  NamedResource,
  Names,
  NamesFact,
  PathName,
  PermissionName,
  Principal,
  PrincipalName,
  Resource,
  RoleName,
  Time,
  Until,
  withNames,
} from '../parts/names';
import { useSchema } from '../parts/row';
import { StoppedPermissions } from '../parts/stops';
import { typeOf } from '../types';
import { CauseText, type Asked } from './cause';

/** Reasons list all that the node has found for the principal, or for its actor. */
export function Reasons({ explained, ...asked }: Asked & { explained: Explanation }) {
  const { principal, uri } = asked;
  const { sources, more_sources: more, denial, closed_resource: closed } = explained;
  const requirements = denial?.reason === 'STOPPED' ? [] : (explained.requirements ?? []);
  return (
    <>
      {sources.map((source, i) => (
        <Path key={i} {...asked} source={source} />
      ))}
      {more && <p class="muted">More grants allow this than are shown here.</p>}
      {sources.length > 0 && principal !== everyone && <MappedSources {...asked} sources={sources} />}
      {closed && (
        <p>
          <Closed uri={closed} />: grants on its parent resources do not apply.
        </p>
      )}
      {denial && <Facts {...asked} denial={denial} />}
      {requirements.length > 0 && (
        <ul class="requirements" aria-label="Requirements">
          {requirements.map((one) => (
            <li key={`${one.permission} ${one.on} ${one.required_by}`} class="card">
              <Required one={one} principal={principal} uri={uri} />
            </li>
          ))}
        </ul>
      )}
    </>
  );
}

/** MappedSources points to the rows behind a check, if a mapping owns one of its grants or memberships. */
function MappedSources({ principal, permission, uri, sources }: Asked & { sources: Source[] }) {
  const isMapped = useIsMapped(sources.flatMap((source) => pathOf(principal, source)));
  return isMapped ? (
    <div>
      <p class="muted">A mapping gives this access. For the table and key of each row, run:</p>
      <WhyCommand of={[principal, permission, uri]} />
    </div>
  ) : null;
}

/** Grant names a source in one line. */
function Grant({ source }: { source: Source }) {
  const through = source.everyone ? [everyone] : source.groups;
  return (
    <>
      <Given source={source} /> on <NamedResource uri={source.resource_uri} />
      {through.length > 0 && ', through '}
      <Names all={through} as={(id) => <Principal id={id} />} />
      {source.until && ' '}
      <Until at={source.until} />
    </>
  );
}

interface RequiredProps extends Omit<Asked, 'permission'> {
  one: RequirementResult;
  /** For an alternative, the permission that has it. */
  of?: string;
}

/** Required says whether a requirement is met, and why. */
function Required({ one, principal, uri, of }: RequiredProps) {
  const { permission, resource_uri: at, denial, alternatives = [] } = one;
  const head = (
    <>
      <span class={`tag ${one.met ? 'good' : 'warn'}`}>{one.met ? 'met' : 'not met'}</span>{' '}
      {of !== one.required_by && [<PermissionName name={one.required_by} />, ' requires ']}
    </>
  );
  if (alternatives.length > 0) {
    return (
      <>
        <p>{head}any of these:</p>
        <ul class="alternatives" aria-label="Alternatives">
          {alternatives.map((alternative) => (
            <li>
              <Required principal={principal} uri={uri} one={alternative} of={one.required_by} />
            </li>
          ))}
        </ul>
      </>
    );
  }
  if (one.conditions?.length) {
    return (
      <>
        <p>
          {head}
          <Alternatives all={[one]} />
        </p>
        {denial && <UnmetConditions denial={denial} />}
      </>
    );
  }
  return (
    <>
      <p>
        {head}
        <PermissionName name={permission} /> on {at ? <NamedResource uri={at} /> : <PathName uri={one.on} />}
      </p>
      {one.sources.map((source) => (
        <div>
          Granted as <Grant source={source} />
          <Chain source={source} />
        </div>
      ))}
      {!at ? (
        <p>{withNames`No path on or above ${uri} matches ${one.on}, so no grant can meet this requirement.`}</p>
      ) : !denial ? (
        one.sources.length === 0 && <p class="muted">You cannot read the grants behind this.</p>
      ) : (
        <>
          {denial.cause && <CauseText cause={denial.cause} />}
          <Facts denial={denial} principal={principal} permission={permission} uri={at} />
        </>
      )}
    </>
  );
}

/** stepsOf lists the resources through which a grant reaches the requested one, by paths and links. */
function stepsOf({ resource_uri: granted, links = [], more_links: isCut }: Source, uri: string) {
  const steps: [label: string, uri?: string, link?: ResourceLink][] = [['Granted on', granted]];
  const descend = (to: string) => steps.at(-1)![1] !== to && steps.push(['Applies to', to]);
  if (isCut) steps.push(['More links']);
  for (const link of [...links].reverse()) {
    if (link.parent_uri) descend(link.parent_uri);
    steps.push([link.resource_uri ? 'Linked child' : 'Redacted link', link.resource_uri, link]);
  }
  descend(uri);
  return steps;
}

const Step = ({ label, to, link }: { label: string; to: ComponentChildren; link?: ResourceLink }) => (
  <li>
    <small>{label}</small>
    <span>{to}</span>
    {link && <LimitTags link={link} />}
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
        {stepsOf(source, uri).map(([label, on, link]) => (
          <Step label={label} to={on ? <NamedResource uri={on} /> : '…'} link={link} />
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

/** ChainEnds says where the links from a resource end without reaching a grant. */
function ChainEnds({ principal, permission, uri, ends }: Asked & { ends: ChainEnd[] }) {
  const schema = useSchema();
  const subject = typeOf(schema, uri)?.name ?? 'resource';
  return (
    <>
      {ends.map((end) => {
        const first = end.links[0]?.parent_uri;
        const isDirect = end.links.length < 2;
        return (
          <div>
            <p>
              The {subject}’s {(isDirect ? end.type : first && typeOf(schema, first)?.name) || 'parent'}{' '}
              {!isDirect && (
                <>
                  {first && <NamedResource uri={first} />} leads to {end.type && `the ${end.type} `}
                </>
              )}
              <NamedResource uri={end.resource_uri} />
              {isDirect ? ' ' : ', which '}
              {end.closed ? (
                'blocks inheritance, so the chain ends there.'
              ) : (
                <>
                  is not linked to anything on which <PrincipalName id={principal} /> has{' '}
                  <PermissionName name={permission} />.
                </>
              )}
            </p>
            {end.links.length > 2 && <Chain source={end} />}
          </div>
        );
      })}
    </>
  );
}

/** BlockingLink names the link whose limit keeps a grant from the resource. */
function BlockingLink({
  principal,
  permission,
  link,
  pass_missing: isPassMissing,
  source,
}: Asked & NonNullable<Denial['blocking_link']>) {
  return (
    <div>
      <p>
        The link <Edge link={link} /> blocks it:{' '}
        {isPassMissing ? (
          <>
            <PrincipalName id={principal} /> does not have the pass on <Resource uri={link.resource_uri} />.
          </>
        ) : (
          <>
            its role does not pass on <PermissionName name={permission} />.
          </>
        )}
      </p>
      {source && (
        <div>
          Without limits, this grant would allow it: <Grant source={source} />
          <Chain source={source} />
        </div>
      )}
    </div>
  );
}

/** Facts list the fields of a denial. */
function Facts({ denial, ...asked }: Asked & { denial: Denial }) {
  const { stop, blocked, closed_off: closedOff, closed_parent: closedParent, revoked } = denial;
  const requirement = denial.unmet_requirement ? ` with ${denial.unmet_requirement}` : '';
  return (
    <>
      {stop && (
        <p>
          <Principal id={stop.principal_id} /> is stopped on <NamedResource uri={stop.resource_uri} /> for{' '}
          <StoppedPermissions stop={stop} />.
        </p>
      )}
      {blocked && (
        <p>
          This grant would allow it: <Grant source={blocked} />
        </p>
      )}
      {closedOff && (
        <p>
          Inheritance is blocked, so this grant does not apply: <Grant source={closedOff} />
        </p>
      )}
      {closedParent && (
        <p>
          <Closed uri={closedParent.resource_uri} />: <Given source={closedParent.source} /> on{' '}
          <Resource uri={closedParent.source.resource_uri} /> does not pass through it.
        </p>
      )}
      {denial.blocking_link && <BlockingLink {...asked} {...denial.blocking_link} />}
      <UnmetConditions denial={denial} />
      {!!denial.chain_ends?.length && <ChainEnds {...asked} ends={denial.chain_ends} />}
      <dl class="facts">
        <NamesFact
          label={`Allowed${denial.held_conditionally ? ' with conditions' : ''}${requirement} on`}
          all={denial.held_on}
          as={(other) => <NamedResource uri={other} />}
        />
        <NamesFact
          label="Roles with this permission"
          all={denial.roles.map((role) => role.name)}
          as={(name) => <RoleName name={name} />}
        />
        {revoked && revoked.revision !== denial.cause?.facts.event?.revision && (
          <>
            <dt>Access lost</dt>
            <dd>
              <Time at={revoked.time} /> <Who event={revoked} />
              <Why event={revoked} />
            </dd>
          </>
        )}
      </dl>
    </>
  );
}

const UnmetConditions = ({ denial }: { denial: Denial }) => (
  <>
    {denial.unmet_conditions?.map(({ role, resource_uri: on, condition, failure }) => (
      <p>
        {role.name ? (
          <>
            <RoleName name={role.name} /> on <Resource uri={on} /> requires {condition}
          </>
        ) : (
          `${condition} is not met`
        )}
        {failure && `: ${failure}`}.
      </p>
    ))}
  </>
);
