// One search for everything that has a name. It also takes a whole question.
import {
  Building2,
  CircleCheck,
  Folder,
  History,
  LockKeyhole,
  Search as SearchIcon,
  Shield,
  User,
  Users,
  type IconNode,
} from 'lucide';
import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { calledIn, useDisplayName } from '../display';
import { menuOf, type Page } from '../menu';
import type { Found } from '../messages';
import type { Api, Values } from '../api';
import { Dialog } from '../parts/dialog';
import { Icon } from '../parts/icon';
import { List } from '../parts/layout';
import { Name, PathName, PrincipalName, withNames } from '../parts/names';
import { useSchema } from '../parts/row';
import { useDebounced, useRead } from '../reading';
import { isAnyAccess, readingsOf, subjectIn, tenantIn, typedIn, unquoted, type Question } from '../question';
import { useAddress, useSession, type Session } from '../session';
import { accepts, fill, formatRow, rowAbove, type Schema } from '../types';
import { findTenants, keepsTenant, useTenant, type Tenant } from '../tenants';
import { Checkbox } from '../parts/fields';

interface Hit {
  kind: string;
  icon: IconNode;
  label: ComponentChildren;
  view: string;
  values: Values;
}

interface Answer extends Found {
  /** The questions that the text can be. */
  questions: Question[];
  targets: Target[];
}

/**
 * A Target is a resource that a text names by its display name, or by its type and ID. Then its path may need more columns,
 * which the view asks for.
 */
interface Target {
  label: ComponentChildren;
  /** The text before it. */
  start: string;
  values: Values;
  permissions: string[];
}

function targetIn({ types }: Schema, text: string, tenant?: string): Target | undefined {
  const typed = typedIn(
    text,
    types.map((type) => type.name),
  );
  const type = types.find(({ name }) => name === typed?.type);
  const column = type?.columns.findLast((one) => one.isInPath);
  if (!typed || !type || !column || !accepts(column.kind, typed.id)) return undefined;
  const row = new Map([...((tenant && rowAbove(type, tenant)) || []), [column.name, typed.id]]);
  const uri = fill(type.resource, row);
  const values = uri ? { uri } : { type: type.name, row: formatRow(row) };
  return { label: `${type.name} ${typed.id}`, start: typed.start, values, permissions: type.permissions };
}

/** How many names of one kind the node returns. */
const mostFound = 10;

/** How many ways to split a question into its start and a display name are tried. Each takes a search. */
const mostSplits = 3;

/** namedTargetsIn finds the resources whose display name ends a question: who can read Specs? */
async function namedTargetsIn(text: string, find: (text: string) => Promise<Found>): Promise<Target[]> {
  const words = text.replace(/\s*\?$/, '').split(' ');
  if (!/^(?:who|why|can|may|does|is)$/i.test(words[0]!)) return [];
  // The shortest start is like "who can read". The longest name is tried first.
  for (let at = 3; at < Math.min(words.length, 3 + mostSplits); at++) {
    const start = words.slice(0, at).join(' ');
    const name = unquoted(
      words
        .slice(at)
        .join(' ')
        .replace(/^(?:(?:to|on|the) +)+/i, ''),
    );
    const { named_resources: all = [] } = await find(name);
    const exact = all.filter((one) => one.display_name.toLowerCase() === name.toLowerCase());
    const targets = (exact.length > 0 ? exact : all).map((one) => ({
      label: [withNames`${one.display_name} `, <PathName uri={one.resource_uri} />],
      start,
      values: { uri: one.resource_uri },
      permissions: [],
    }));
    if (targets.length > 0) return targets;
  }
  return [];
}

/** People say "see" for the permissions that applications call read or view. */
const verbsFor = (verb: string) => (['see', 'view', 'open'].includes(verb) ? [verb, 'read', 'view'] : [verb]);

async function search(
  api: Api,
  project: string,
  schema: Schema,
  text: string,
  tenant: string | undefined,
  signal: AbortSignal,
): Promise<Answer> {
  const answers = new Map<string, Promise<Found>>();
  const find = (search: string) => {
    const asked = { project_name: project, search, tenant };
    const answer = answers.get(search) ?? api.get<Found>('/access-service/v1/search', asked, signal);
    answers.set(search, answer);
    return answer;
  };
  let found = await find(subjectIn(text) ?? text);
  const fields = ['principals', 'groups', 'roles', 'permissions', 'resource_uris'] as const;
  if (
    unquoted(text) !== text &&
    !found.named_resources?.length &&
    !found.named_principals?.length &&
    fields.every((kind) => found[kind].length === 0)
  )
    found = await find(unquoted(text));
  const named = async (name: string, ...of: (typeof fields)[number][]) => {
    const known = await find(name);
    const names = of.flatMap((kind) => known[kind]);
    if (names.includes(name)) return [name];
    const called = of.includes('principals') && !/^who$/i.test(name) ? calledIn(known, name) : [];
    return [...new Set([...names.filter((other) => known.look_alikes?.includes(other)), ...called])];
  };
  let targets: Target[] = [];
  if (readingsOf(text).length === 0 && !subjectIn(text)) {
    const typed = targetIn(schema, text, tenant);
    targets = typed ? [typed] : await namedTargetsIn(text, find);
  }
  const [target] = targets;
  // Where a text can be several questions, names that exist decide, and then those that look like what was typed.
  const readings = readingsOf(target ? `${target.start} /` : text);
  const known = await Promise.all(
    readings.map(async (reading) => {
      const { principal, uri } = reading;
      const isPlace = uri === readings[0]!.uri || (await named(uri, 'resource_uris')).includes(uri);
      return isPlace ? { reading, principals: await named(principal, 'principals', 'groups') } : undefined;
    }),
  );
  const exact = known.filter((one) => one?.principals.includes(one.reading.principal));
  const asked = (exact.length > 0 ? exact : known.slice(0, 1)).flatMap((one) =>
    one!.principals.map((principal) => ({ ...one!.reading, principal })),
  );
  const questions = await Promise.all(
    (asked.length > 0 ? asked : readings.slice(0, 1)).map(async (question) => {
      const [stored] = await named(question.permission, 'permissions');
      if (stored) return [{ ...question, permission: stored }];
      if (isAnyAccess(question.permission)) return [{ ...question, permission: '' }];
      // A verb stands for each permission that ends with it.
      const verbs = [...new Set(verbsFor(question.permission.toLowerCase()))];
      const endsWithVerb = (name: string) =>
        verbs.includes(
          name
            .toLowerCase()
            .split(/[.:_-]/)
            .at(-1)!,
        );
      let matching = target?.permissions.filter(endsWithVerb) ?? [];
      for (const verb of verbs) {
        if (matching.length === 0) matching = (await find(verb)).permissions.filter(endsWithVerb);
      }
      return (matching.length > 0 ? matching : [question.permission]).map((permission) => ({
        ...question,
        permission,
      }));
    }),
  );
  return { ...found, more: found.more || targets.length === mostFound, questions: questions.flat(), targets };
}

function hitOf({ principal, permission, uri }: Question, target?: Target): Hit {
  const where = target?.label ?? <Name>{uri}</Name>;
  const resource = target?.values ?? { uri };
  if (/^who$/i.test(principal))
    return {
      kind: 'query',
      icon: Users,
      label: (
        <>
          Who has {permission ? `${permission} on` : 'access to'} {where}?
        </>
      ),
      view: 'resource',
      values: { ...resource, permission },
    };
  if (!permission)
    return {
      kind: 'query',
      icon: User,
      label: (
        <>
          What can <PrincipalName id={principal} /> access?
        </>
      ),
      view: 'principal',
      values: { id: principal },
    };
  return {
    kind: 'check',
    icon: CircleCheck,
    label: (
      <>
        Does <PrincipalName id={principal} /> have {permission} on {where}?
      </>
    ),
    view: 'check',
    values: { principal, permission, ...resource },
  };
}

const kinds: [field: keyof Found, kind: string, icon: IconNode, view: string, value: string][] = [
  ['groups', 'group', Users, 'principal', 'id'],
  ['resource_uris', 'resource', Folder, 'resource', 'uri'],
  ['roles', 'role', Shield, 'role', 'name'],
  ['permissions', 'permission', LockKeyhole, 'permission', 'name'],
];

function hitsOf(text: string, found: Answer, pages: Page[]): Hit[] {
  // Any path is a resource, whether or not it has grants of its own.
  const isPath = text.startsWith('/') && found.questions.length === 0 && !found.resource_uris.includes(text);
  const named = found.named_resources ?? [];
  const paths = found.resource_uris.filter((uri) => !named.some((one) => one.resource_uri === uri));
  const { targets, named_principals: people = [] } = found;
  const [target] = targets;
  const principals = [...new Set([...found.principals, ...people.map((one) => one.principal_id)])];
  const names = { ...found, resource_uris: [...paths, ...(isPath ? [text] : [])] };
  return [
    ...found.questions.flatMap((question) => (target ? targets.map((one) => hitOf(question, one)) : hitOf(question))),
    ...(target && !target.start
      ? [{ kind: 'resource', icon: Folder, label: target.label, view: 'resource', values: target.values }]
      : []),
    ...principals.map((id) => {
      const name = people.find((one) => one.principal_id === id)?.display_name;
      const label = [<Name>{id}</Name>, name && <span class="display-name">{withNames` (${name})`}</span>];
      return { kind: 'principal', icon: User, label, view: 'principal', values: { id } };
    }),
    ...kinds.flatMap(([field, kind, icon, view, value]) =>
      (names[field] as string[]).map((name) => ({
        kind,
        icon,
        label: <Name>{name}</Name>,
        view,
        values: { [value]: name },
      })),
    ),
    ...named.map(({ resource_uri: uri, display_name: name }) => ({
      kind: 'resource',
      icon: Folder,
      label: (
        <>
          <Name>{name}</Name> <PathName uri={uri} />
        </>
      ),
      view: 'resource',
      values: { uri },
    })),
    ...pages
      .filter(({ title }) => ` ${title.toLowerCase()}`.includes(` ${text.toLowerCase()}`))
      .map(({ title, icon, view }) => ({ kind: 'page', icon, label: title, view, values: {} })),
  ];
}

const dayIn = (days: number) => new Date(Date.now() + days * 86_400_000).toISOString().slice(0, 10);

/** hitOfTenant leads to the people of a tenant, or to its history. */
function hitOfTenant({ resource_uri: tenant, display_name: name }: Tenant, view = 'tenant', day?: string): Hit {
  const label = [name && withNames`${name} `, <PathName uri={tenant} />];
  if (view === 'tenant') return { kind: 'tenant', icon: Building2, label, view, values: { tenant } };
  const first = day === 'yesterday' ? -1 : 0;
  const values = day ? { tenant, since: dayIn(first), until: dayIn(first + 1) } : { tenant };
  return { kind: 'query', icon: History, label: ['Changes in ', label, day && ` ${day} (UTC)`], view, values };
}

/** findHits searches the tenant that a text names, or else the current one, if any. */
async function findHits(
  session: Session,
  schema: Schema,
  text: string,
  tenant: string | undefined,
  signal: AbortSignal,
) {
  const { api, project } = session;
  const asked = tenantIn(text);
  const named = asked && (await findTenants(api, project, asked.name || (tenant ?? ''), signal));
  if (asked && named?.all.length) {
    if (asked.view || !named.isUnique) return { hits: named.all.map((one) => hitOfTenant(one, asked.view, asked.day)) };
    [text, tenant] = [asked.rest, named.all[0]!.resource_uri];
  }
  const found = await search(api, project, schema, text, tenant, signal);
  const hits = hitsOf(
    text,
    found,
    menuOf(session).flatMap(([, section]) => section),
  ).map((hit) => (keepsTenant(hit.view) ? { ...hit, values: { tenant, ...hit.values } } : hit));
  // Folders can fill the results before the tenant of the same name, and another tenant is not among them.
  const mayBeTenant = !text.startsWith('/') && (tenant || found.more || found.named_resources?.length);
  const { all } = await findTenants(api, project, mayBeTenant ? text : '', signal);
  return {
    hits: [...hits, ...all.filter((one) => one.resource_uri.split('/').length <= 3).map((one) => hitOfTenant(one))],
    more: found.more,
  };
}

const examples = [
  'can usr_123 write /project/456',
  'who has access to /project/456',
  'what can usr_123 access',
  'who is in Acme',
];

export function Search({ onClose }: { onClose: () => void }) {
  const session = useSession();
  const { go } = useAddress();
  const [text, setText] = useState('');
  const [at, setAt] = useState(0);
  const wanted = useDebounced(text.trim(), 200);
  const schema = useSchema();
  const current = useTenant();
  const name = useDisplayName('resource', current ?? '');
  const [isLimited, setLimited] = useState(true);
  const found = useRead(`search ${schema.isRead} ${isLimited} ${wanted}`, async (signal) =>
    wanted && schema.isRead ? findHits(session, schema, wanted, isLimited ? current : undefined, signal) : undefined,
  );
  const hits = found.data?.hits ?? [];
  const chosen = Math.min(at, hits.length - 1);
  // Who types fast presses Enter before the search has ended: then its first hit opens.
  const isFresh = wanted === text.trim() && !!found.data;
  const [isEntered, setEntered] = useState(false);
  useEffect(() => {
    if (isEntered && isFresh && hits[0]) open(hits[0]);
  }, [isEntered, isFresh]);
  useEffect(() => {
    document.getElementById(`hit-${chosen}`)?.scrollIntoView({ block: 'nearest' });
  }, [chosen]);
  const open = (hit: Hit) => {
    onClose();
    go(hit.view, hit.values);
  };
  const move = (event: KeyboardEvent) => {
    if (event.isComposing) return; // then Enter chooses a letter
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step && hits.length > 0) {
      event.preventDefault();
      setAt((chosen + step + hits.length) % hits.length);
    } else if (event.key === 'Enter') {
      event.preventDefault();
      if (isFresh && hits[chosen]) open(hits[chosen]);
      else setEntered(true);
    }
  };
  return (
    <Dialog title="Search" onClose={onClose} class="search">
      <div class="filter">
        <Icon of={SearchIcon} />
        <input
          type="text"
          role="combobox"
          aria-label="Search"
          aria-expanded={hits.length > 0}
          aria-controls="hits"
          aria-autocomplete="list"
          aria-activedescendant={hits[chosen] && `hit-${chosen}`}
          autocomplete="off"
          spellcheck={false}
          autofocus
          placeholder="Search names, paths and pages"
          value={text}
          onInput={(event) => {
            setText(event.currentTarget.value);
            setAt(0);
            setEntered(false);
          }}
          onKeyDown={move}
        />
      </div>
      {current && <Checkbox label={`Only in ${name || current}`} checked={isLimited} onChange={setLimited} />}
      <ul id="hits" role="listbox" aria-label="Results">
        {hits.map((hit, i) => (
          <li
            key={i}
            class="entity"
            id={`hit-${i}`}
            role="option"
            aria-selected={i === chosen}
            onClick={() => open(hit)}
            onMouseMove={() => setAt(i)}
          >
            <Icon of={hit.icon} />
            <span>{hit.label}</span>
            <small>{hit.kind}</small>
          </li>
        ))}
      </ul>
      <p class="muted" role="status">
        {found.error && `The search failed: ${found.error.message}`}
        {found.data && hits.length === 0 && withNames`No results for ${wanted}.`}
        {found.data?.more && 'There may be more results. Keep typing to narrow them.'}
      </p>
      {hits.length === 0 && (!wanted || found.data) && (
        <div class="examples muted">
          You can also type a query:
          <List
            all={schema.types[0] ? [`can Dana see ${schema.types[0].name} 123`, ...examples] : examples}
            as={(example) => <code>{example}</code>}
          />
        </div>
      )}
    </Dialog>
  );
}
