// Names of all kinds, each a link to the view about it. What users wrote is text here, and never markup.
import { ChevronRight, Clock, Folder, Globe, User, Users } from 'lucide';
import { createContext, type ComponentChildren } from 'preact';
import { useContext, useMemo } from 'preact/hooks';
import { SessionContext, address, useSession } from '../session';
import type { Values } from '../api';
import { useDisplayName, type NameKind } from '../display';
import { everyone } from '../everyone';
import { age, fullTime, isOneWord, localTime, partsOf, twinsIn, zonedTime } from '../words';
import { Entity, Icon } from './icon';
import { Fact, type Render } from './layout';
import { keepsTenant, useTenant } from '../tenants';
import { isWithin } from '../scopes';

const Unlinked = createContext(false);

/** Unlinking is around names that do not link: a dialog would lose what somebody has typed there. */
export const Unlinking = ({ children }: { children: ComponentChildren }) => (
  <Unlinked.Provider value={true}>{children}</Unlinked.Provider>
);

/** InProject is around the names of a project that need not be the current one. Their links and display names are its own. */
export function InProject({ name, children }: { name?: string; children: ComponentChildren }) {
  const session = useSession();
  const project = name && name !== 'remit' ? name : session.project;
  const there = useMemo(() => ({ ...session, project }), [session, project]);
  return <SessionContext.Provider value={there}>{children}</SessionContext.Provider>;
}

export function Link({
  to,
  with: values,
  class: name,
  children,
  ...rest
}: {
  to: string;
  with?: Values;
  class?: string;
  children: ComponentChildren;
  'aria-current'?: 'page';
}) {
  const { project } = useSession();
  const current = useTenant();
  const stays = current && keepsTenant(to) && !values?.project && isWithin(String(values?.uri ?? current), current);
  const tenant = stays ? current : undefined;
  if (useContext(Unlinked)) return <span class={name}>{children}</span>;
  return (
    <a href={address(to, { project, tenant, ...values })} class={name} {...rest}>
      {children}
    </a>
  );
}

const Twins = createContext(new Set<string>());

/** Among is around names from a list. Those that look the same can be told apart there. */
export const Among = ({ list, children }: { list: unknown; children: ComponentChildren }) => (
  <Twins.Provider value={useMemo(() => twinsIn(list), [list])}>{children}</Twins.Provider>
);

const shortName = 16;

/**
 * Name shows a name as text, so that it can be told from the words around it, and copied. A long one breaks at its
 * separators, where it can.
 */
export function Name({ children, title }: { children: string; title?: string }) {
  const twins = useContext(Twins);
  if (children === everyone) return <span class="tag">everyone</span>;
  const breaks = children.length <= shortName ? /$^/ : /(?<=.[/._:@-])(?=[^/._:@\p{M}-])/u;
  return (
    <bdi class={isOneWord(children) ? undefined : 'whole'} title={title}>
      {partsOf(children, twins).map(({ text, code }) =>
        code ? (
          <u title={code}>{text}</u>
        ) : (
          text.split(breaks).map((piece, i) => (
            <>
              {i > 0 && <wbr />}
              {piece}
            </>
          ))
        ),
      )}
    </bdi>
  );
}

/** Names lists names with commas between them, by default as text. */
export const Names = ({ all, as = (name) => <Name>{name}</Name> }: { all: string[]; as?: Render<string> }) => (
  <Listed>{all.map(as)}</Listed>
);

/** NamesFact is an entry of a description list, unless there are no names. */
export const NamesFact = ({ label, all = [], as }: { label: string; all?: string[]; as: Render<string> }) =>
  all.length > 0 ? <Fact label={label} value={<Names all={all} as={as} />} /> : null;

/** withNames is a template tag for a sentence whose values are names. */
export const withNames = (texts: TemplateStringsArray, ...names: string[]) =>
  texts.map((text, i) => [text, i < names.length && <Name>{names[i]!}</Name>]);

export const BoldName = ({ name }: { name: string }) => (
  <b>
    <Name>{name}</Name>
  </b>
);

export const PathName = ({ uri }: { uri: string }) => (
  <span class="path">
    <Name>{uri}</Name>
  </span>
);

/** PrincipalName adds the current display name. The ID stays, because display names are not unique. */
export const PrincipalName = ({ id, project }: { id: string; project?: string }) => (
  <>
    <Name>{id}</Name>
    <DisplayName kind="principal" of={id} project={project} />
  </>
);

/** Principal links to a principal. A bare one has no display name. */
export const Principal = ({ id, project, isBare }: { id: string; project?: string; isBare?: boolean }) => (
  <Link to={id === everyone ? 'everyone' : 'principal'} with={id === everyone ? {} : { id }} class="name">
    {isBare ? <Name>{id}</Name> : <PrincipalName id={id} project={project} />}
  </Link>
);

/** PrincipalEntry is a principal as the subject of a row, with an icon for its kind. */
export const PrincipalEntry = ({ id }: { id: string }) => (
  <Entity icon={id === everyone ? Globe : id.startsWith('group:') ? Users : User}>
    <Principal id={id} />
  </Entity>
);

/** ResourceEntry is the same for a resource. The label replaces its full path. */
export const ResourceEntry = ({ uri, label = uri }: { uri: string; label?: string }) => (
  <Entity icon={Folder}>
    <Link to="resource" with={{ uri }} class="name">
      <PathName uri={label} />
      <DisplayName kind="resource" of={uri} />
    </Link>
  </Entity>
);

export const Resource = ({ uri }: { uri: string }) => (
  <Link to="resource" with={{ uri }} class="name path">
    <Name>{uri}</Name>
  </Link>
);

function DisplayName({ kind, of, project }: { kind: NameKind; of: string; project?: string }) {
  const name = useDisplayName(kind, of, project);
  return name ? <span class="display-name">{withNames` (${name})`}</span> : null;
}

/** NamedResource adds the current display name. The path stays, because display names are not unique. */
export const NamedResource = ({ uri, project }: { uri: string; project?: string }) => (
  <>
    <Resource uri={uri} />
    <DisplayName kind="resource" of={uri} project={project} />
  </>
);

/** RoleName links by the id, if that is known: then the link also works when the role has another name now. */
export const RoleName = ({ name, id }: { name: string; id?: string }) => (
  <Link to="role" with={{ name: id ?? name }} class="name">
    <Name>{name}</Name>
  </Link>
);

export const PermissionName = ({ name }: { name: string }) => (
  <Link to="permission" with={{ name }} class="name code">
    <Name>{name}</Name>
  </Link>
);

/** What lists names with commas between them. */
export function Listed({ children }: { children: ComponentChildren[] }) {
  return (
    <>
      {children.map((child, i) => (
        <>
          {i > 0 && ', '}
          {child}
        </>
      ))}
    </>
  );
}

export const Time = ({ at }: { at: string }) => (
  <time dateTime={at} title={fullTime(at)}>
    {age(at)}
  </time>
);

/** Moment is a time that may still come, in the zone of who reads it. The focus shows exactly when, as the mouse does. */
export const Moment = ({ at }: { at: string }) => (
  <time class="moment" dateTime={at} title={`${zonedTime(at)}, ${fullTime(at)}`} tabIndex={0}>
    {localTime(at)}
  </time>
);

/** Expires is the badge of something that expires, for lists. */
export const Expires = ({ at }: { at?: string | null }) =>
  at ? (
    <span class="tag">
      <Icon of={Clock} />
      expires <Moment at={at} />
    </span>
  ) : null;

/** Until is the expiry as part of a sentence, whose colour it keeps. */
export const Until = ({ at }: { at?: string | null }) =>
  at ? (
    <>
      until <Moment at={at} />
    </>
  ) : null;

/** Trail shows a resource with a link to each resource above it. */
export function Trail({ uri }: { uri: string }) {
  const segments = uri.split('/').slice(1);
  return (
    <nav aria-label="Breadcrumb" class="trail">
      <Link to="resource" with={{ uri: '/' }}>
        All resources
      </Link>
      {segments.slice(0, -1).map((segment, i) => (
        <>
          <Icon of={ChevronRight} />
          <Link to="resource" with={{ uri: `/${segments.slice(0, i + 1).join('/')}` }}>
            <Name>{segment}</Name>
          </Link>
        </>
      ))}
    </nav>
  );
}

/** If says on which conditions something counts, if there are any. */
export const If = ({ all, word = 'if' }: { all?: string[]; word?: string }) =>
  all?.length ? (
    <>
      {word[0] === ',' ? word : ` ${word}`} <Name>{all.join(' and ')}</Name>
    </>
  ) : null;
