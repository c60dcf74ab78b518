// The console: who is signed in, where they are, and the frame around each view.
import { QueryClientProvider } from '@tanstack/preact-query';
import { Info, KeyRound, Menu, Search as SearchIcon, User } from 'lucide';
import { render, type ComponentChildren, type ComponentType } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { LocationProvider, useLocation } from 'preact-iso/router';
import { useCaller, type Caller } from './caller';
import { menuOf } from './menu';
import type { ApiKey, Member } from './messages';
import { OutageView } from './outage';
import { Dialog } from './parts/dialog';
import { Freshness } from './parts/freshness';
import { Entity, Icon } from './parts/icon';
import { Expires, Link, Listed, Name, Until } from './parts/names';
import { Empty, Loading } from './parts/states';
import { inWords } from './person';
import { following, readAgain, queries } from './queries';
import { tenantsOf } from './scopes';
import { SessionContext, address, base, type Session } from './session';
import { usePlace } from './place';
import { NoRights, SignIn, SignOut } from './signin';
import { remembered } from './storage';
import { PermissionView, PermissionsView } from './views/permissions';
import { RoleView, RolesView } from './views/roles';
import { CheckView } from './views/check';
import { ClusterView, consoleOf, hasDirectLinks } from './views/cluster';
import { EveryoneView } from './views/everyone';
import { GroupsView } from './views/groups';
import { EscalationsView } from './views/escalations';
import { HistoryView } from './views/history';
import { HomeView } from './views/home';
import { KeysView, Secret } from './views/keys';
import { LimitsView } from './views/limits';
import { PrincipalView } from './views/principal';
import { PrincipalsView } from './views/principals';
import { ProvidersView } from './views/providers';
import { ResourceView } from './views/resource';
import { ReviewView } from './views/review';
import { Search } from './views/search';
import { TypesView } from './views/types';
import { UsageView } from './views/usage';
import { TenantView } from './views/tenant';

/** The views by their address. What a view is about stands in one value of the address. */
const views = new Map<string, [title: string, view: ComponentType, about?: string]>(
  Object.entries({
    '': ['Overview', HomeView],
    resource: ['Resources', ResourceView, 'uri'],
    tenant: ['Tenants', TenantView],
    principals: ['Principals', PrincipalsView],
    principal: ['Principal', PrincipalView, 'id'],
    everyone: ['Public access', EveryoneView],
    groups: ['Groups', GroupsView],
    check: ['Check access', CheckView],
    review: ['Access review', ReviewView, 'uri'],
    roles: ['Roles', RolesView],
    role: ['Role', RoleView, 'name'],
    permissions: ['Permissions', PermissionsView],
    permission: ['Permission', PermissionView, 'name'],
    types: ['Resource types', TypesView],
    escalations: ['Escalations', EscalationsView],
    history: ['History', HistoryView],
    keys: ['API keys', KeysView],
    providers: ['Identity providers', ProvidersView],
    usage: ['Usage', UsageView],
    limits: ['Limits', LimitsView],
    cluster: ['Cluster', ClusterView],
  }),
);

/** entryOf returns the entry of the menu that a view belongs to. */
function entryOf(view: string, subject?: string): string {
  if (view === 'principal') return subject?.startsWith('group:') ? 'groups' : 'principals';
  return { role: 'roles', permission: 'permissions', review: 'resource', everyone: 'principals' }[view] ?? view;
}

function Console() {
  const [changes, setChanges] = useState(0);
  const [isReached, setReached] = useState(true);
  const [warnings, setWarnings] = useState<string[]>([]);
  // One write can have warnings from the API client and from its view.
  const warn = (more: string[]) => setWarnings((shown) => [...new Set([...shown, ...more])]);
  const dismiss = () => setWarnings([]);
  // Back takes a view away, and a secret cannot be read again.
  const [secrets, setSecrets] = useState<{ created: ApiKey; note?: ComponentChildren }[]>([]);
  const showSecret: Session['showSecret'] = (created, note) => setSecrets((all) => [...all, { created, note }]);
  const [secret] = secrets;
  const { caller, outage, isKnown, standing, notice, enter, look, signOut } = useCaller({
    reached: setReached,
    changed: () => setChanges((n) => n + 1),
    warned: warn,
  });
  useEffect(dismiss, [caller?.me.principal]);
  useEffect(() => setSecrets([]), [caller?.me.principal]);
  // After the render, so that a view that a write has closed does not read what the write has deleted.
  useEffect(() => readAgain(following), [changes]);
  // Whatever request has found the node gone, the queries then retry until it is back.
  useEffect(() => {
    if (!isReached) void queries.invalidateQueries(following, { cancelRefetch: false });
  }, [isReached]);
  if (outage) return <OutageView outage={outage} isReached={isReached} signOut={signOut} />;
  if (!caller) return isKnown ? <SignIn notice={notice} providers={standing?.providers ?? 0} enter={enter} /> : null;
  if (caller.me.person && caller.me.rights.length === 0)
    return <NoRights me={caller.me} leftOut={standing?.groups_left_out} look={look} signOut={signOut} />;
  return (
    <Frame
      key={caller.me.principal}
      {...caller}
      changes={changes}
      isReached={isReached}
      problem={caller.hasKey ? undefined : standing?.problem}
      look={look}
      signOut={signOut}
      warn={warn}
      showSecret={showSecret}
    >
      {secret && (
        <Secret key={secret.created.id} created={secret.created} onClose={() => setSecrets((all) => all.slice(1))}>
          {secret.note}
        </Secret>
      )}
      {warnings.length > 0 && <Warnings all={warnings} onClose={dismiss} />}
    </Frame>
  );
}

const Warnings = ({ all, onClose }: { all: string[]; onClose: () => void }) => (
  <Dialog title="Saved with warnings" onClose={onClose}>
    <form onSubmit={(event) => (event.preventDefault(), onClose())}>
      {all.map((warning) => (
        <p class="warning">{warning}</p>
      ))}
      <footer>
        <button type="submit" class="primary">
          OK
        </button>
      </footer>
    </form>
  </Dialog>
);

interface FrameProps extends Caller {
  changes: number;
  isReached: boolean;
  /** Why the session may end soon. */
  problem?: string;
  /** look reads again who the caller is, and which projects there are. */
  look: () => Promise<void>;
  signOut: () => Promise<void>;
  warn: Session['warn'];
  showSecret: Session['showSecret'];
  children: ComponentChildren;
}

function Frame(props: FrameProps) {
  const { api, me, projects, changes, isReached, problem, look, signOut, warn, showSecret, children } = props;
  const { path, query, url, route } = useLocation();
  const [said, announce] = useState<ComponentChildren>('');
  const [isSearching, setSearching] = useState(false);
  const [isMenuOpen, setMenuOpen] = useState(false);
  const main = useRef<HTMLElement>(null);
  // Without one in the address: the project that this browser used last, or else the oldest.
  const lastProject = useRef(projects.find((name) => name === remembered('project')) ?? projects[0] ?? '');
  const project = query.project || lastProject.current;
  const isKnown = projects.includes(project);
  if (isKnown) lastProject.current = project;
  useEffect(() => {
    if (isKnown) remembered('project', project);
  }, [project, isKnown]);
  // Otherwise Back would show this page in whichever project was used after it.
  useEffect(() => {
    const here = new URL(location.href);
    if (!isKnown || here.searchParams.get('project')) return;
    here.searchParams.set('project', project);
    history.replaceState(null, '', here);
  }, [url, isKnown]);
  // A project that is not known may have been created after the sign-in.
  const [lookedFor, setLookedFor] = useState('');
  useEffect(() => {
    if (isKnown) setLookedFor('');
    else void look().then(() => setLookedFor(project));
  }, [project, isKnown]);
  const view = path.startsWith(base) ? path.slice(base.length) : '';
  const [title, Known, about = ''] = views.get(view) ?? ['Not found', NotFound];
  const subject = query[about];
  const View = subject || !about || about === 'uri' ? Known : NotFound;
  const kept = useRef(new Map<string, unknown>()).current;
  const session: Session = useMemo(
    () => ({
      api,
      me,
      project,
      projects,
      tenants: tenantsOf(me, project),
      changes,
      can: (right) => me.rights.includes(right),
      announce,
      warn,
      showSecret,
      kept,
      isReached,
    }),
    [api, me, project, projects, changes, isReached],
  );
  // Another project has its own roles and permissions, and may have the same principals and resources.
  const changeProject = (name: string) =>
    route(
      ['role', 'permission'].includes(view)
        ? address(`${view}s`, { project: name })
        : address(view, { ...query, project: name }),
    );

  useLayoutEffect(() => {
    const search = (event: KeyboardEvent) => {
      const isTyping = (event.target as HTMLElement).closest('input, textarea, select, dialog');
      if (
        (event.key === '/' && !isTyping && !event.ctrlKey && !event.metaKey) ||
        (event.key === 'k' && (event.ctrlKey || event.metaKey))
      ) {
        event.preventDefault();
        setSearching(true);
      }
    };
    const closeSearch = () => setSearching(false);
    addEventListener('keydown', search);
    addEventListener('popstate', closeSearch);
    return () => {
      removeEventListener('keydown', search);
      removeEventListener('popstate', closeSearch);
    };
  }, []);
  useEffect(() => {
    document.title = `${subject ?? title} · remit`;
  }, [url]);
  // A new view begins at its top, also for those who hear it.
  const isFirst = useRef(true);
  useEffect(() => {
    setMenuOpen(false);
    if (!isFirst.current) main.current?.focus({ preventScroll: true });
    isFirst.current = false;
  }, [path, subject]);
  usePlace([path, subject]);
  useEffect(() => {
    if (!said) return;
    const timer = setTimeout(() => announce(''), 6000);
    return () => clearTimeout(timer);
  }, [said]);

  return (
    <SessionContext.Provider value={session}>
      <a class="skip" href="#main">
        Skip to content
      </a>
      <div class="sidebar">
        <header class="bar">
          <button
            type="button"
            class="quiet menu"
            aria-expanded={isMenuOpen}
            aria-controls="menu"
            onClick={() => setMenuOpen(!isMenuOpen)}
          >
            <Icon of={Menu} />
            <span class="hidden">Menu</span>
          </button>
          <a class="brand" href={address('', { project })}>
            <img src={`${base}static/icon.svg`} alt="" width="22" height="22" /> remit
          </a>
          {projects.length > 1 && (
            <select aria-label="Project" value={project} onChange={(event) => changeProject(event.currentTarget.value)}>
              {projects.toSorted().map((name) => (
                <option key={name} value={name}>
                  {name}
                </option>
              ))}
            </select>
          )}
          <button type="button" class="find" onClick={() => setSearching(true)}>
            <Icon of={SearchIcon} />
            Search <kbd>/</kbd>
          </button>
        </header>
        <nav id="menu" aria-label="Main" class={isMenuOpen ? 'open' : ''}>
          {menuOf(session).map(([heading, pages]) => (
            <div key={heading}>
              <h2>{heading}</h2>
              <ul>
                {pages.map((page) => (
                  <li key={page.view}>
                    <Link
                      to={page.view}
                      with={page.view === 'resource' ? { tenant: undefined } : {}}
                      aria-current={page.view === entryOf(view, subject) ? 'page' : undefined}
                    >
                      <Icon of={page.icon} />
                      {page.title}
                    </Link>
                  </li>
                ))}
              </ul>
            </div>
          ))}
          <p class="me">
            <Entity icon={me.person ? User : KeyRound}>
              {me.person ? (
                <Name title={me.principal}>{me.person.name || me.principal}</Name>
              ) : (
                <span>
                  <span class="hidden">API key </span>
                  <Name>{me.api_key.name}</Name> <Expires at={me.api_key.until} />
                </span>
              )}
            </Entity>
            <SignOut class="quiet" signOut={signOut} />
          </p>
        </nav>
      </div>
      <main id="main" ref={main} tabIndex={-1}>
        <Freshness onRefresh={look}>
          <Others members={(kept.get('members') as Member[] | undefined) ?? []} />
        </Freshness>
        {problem && (
          <p class="banner warn" role="status">
            {inWords(problem)} {problem === 'UNREACHABLE' ? 'Retrying automatically. ' : ''}
            Your session is valid <Until at={me.person?.until} />.
          </p>
        )}
        {isKnown || view === 'cluster' ? (
          <View key={`${view} ${project} ${subject}`} />
        ) : lookedFor !== project || !isReached ? (
          <Loading />
        ) : me.person && projects.length === 0 ? (
          <Empty title="No projects available">
            <p>
              Listing projects requires the admin permission <code>project.get</code> on the organisation. You can still
              open a direct link to a project.
            </p>
          </Empty>
        ) : (
          <Empty
            title={
              project
                ? `${me.person ? 'You' : 'Your API key'} cannot access this project`
                : 'This organisation has no projects'
            }
          >
            {lastProject.current && (
              <Link to="" with={{ project: lastProject.current }}>
                Go to {lastProject.current}
              </Link>
            )}
          </Empty>
        )}
      </main>
      <div class="toast" role="status">
        {said && (
          <p>
            <Entity icon={Info}>
              <span>{said}</span>
            </Entity>
          </p>
        )}
      </div>
      {isSearching && <Search onClose={() => setSearching(false)} />}
      {children}
    </SessionContext.Provider>
  );
}

/** Others links to the consoles of the other nodes. */
function Others({ members }: { members: Member[] }) {
  const others = members.filter((member) => member.reached && member.http_address !== location.host);
  if (others.length === 0 || !hasDirectLinks(members)) return null;
  return (
    <>
      {' '}
      You can also sign in with your API key at{' '}
      <Listed>
        {others.map((member) => (
          <a href={consoleOf(member)}>
            <Name>{member.name || member.http_address}</Name>
          </a>
        ))}
      </Listed>
      .
    </>
  );
}

const NotFound = () => (
  <>
    <h1>Not found</h1>
    <Empty title="This page does not exist">
      <Link to="">Go to the overview</Link>
    </Empty>
  </>
);

// Browsers copy a no-break space as a plain one: a copied name would be another one.
addEventListener('copy', (event) => {
  const text = String(getSelection());
  if (!text.includes('\u00a0')) return;
  event.clipboardData!.setData('text/plain', text);
  event.preventDefault();
});

render(
  <LocationProvider scope={base}>
    <QueryClientProvider client={queries}>
      <Console />
    </QueryClientProvider>
  </LocationProvider>,
  document.getElementById('console')!,
);
