// Who uses the console, with a key or as a person, and for how long.
import { useEffect, useMemo, useState } from 'preact/hooks';
import { Api, Problem, Unreachable, type Listener } from './api';
import type { Identity } from './messages';
import { end, failureOfSignIn, inWords, renew, type Standing } from './person';
import { readProjects } from './reading';
import { adminGrantsOf, tenantsOf } from './scopes';

export interface Caller {
  api: Api;
  me: Identity;
  projects: string[];
  /** Whether the page has a secret, which can also be a person's token. Otherwise the browser has a session. */
  hasKey?: boolean;
}

/** An Outage is a cluster key on a node that cannot serve reads, for example without a quorum, but lists its members. */
export interface Outage {
  api: Api;
  reason: string;
  retry: () => Promise<void>;
}

/** isOutage says whether a key that could not be identified can still list the members. */
async function isOutage(api: Api, problem: unknown): Promise<boolean> {
  if (!(problem instanceof Problem) || problem.status !== 503) return false;
  return api.get('/cluster-service/v1/members').then(
    () => true,
    () => false,
  );
}

/** identify finds out what a key or a session is for. */
async function identify(api: Api): Promise<Omit<Caller, 'api'>> {
  const me = await api.get<Identity>('/organisation-service/v1/whoami');
  if (me.project_name !== 'remit') return { me, projects: [me.project_name] };
  if (me.person && me.rights.length === 0) return { me, projects: [] };
  const projects = await readProjects(api, me.organisation.id).catch((problem) => {
    const named = namedProjects(me);
    const mayDoWithout = me.person || named.some((project) => tenantsOf(me, project).length > 0);
    if (mayDoWithout && problem instanceof Problem && problem.status === 403) return named;
    throw problem;
  });
  return { me, projects };
}

/** namedProjects are for somebody who may not list them: those that their admin grants name. */
function namedProjects(me: Identity): string[] {
  const granted = adminGrantsOf(me).flatMap(
    ({ resource_uri: uri }) => /^\/organisation\/[^/]+\/project\/([^/*]+)/.exec(uri)?.[1] ?? [],
  );
  const isConfined = granted.some((project) => tenantsOf(me, project).length > 0);
  // An admin grant on the whole organisation names no project, but a link can.
  const linked = new URLSearchParams(location.search).get('project');
  return [...new Set(linked && !isConfined ? [...granted, linked] : granted)];
}

const retryPause = 3000;

type Views = Pick<Listener, 'reached' | 'changed' | 'warned'>;

interface Shown {
  caller?: Caller;
  outage?: Outage;
  /** Whether the node has said if somebody is signed in. Until then the page shows nothing. */
  isKnown?: boolean;
  standing?: Standing;
  notice: string;
}

/** newDoor returns the ways in and out. It tells each change to show. */
function newDoor(views: Views, show: (shown: Shown) => void) {
  let now: Shown = { notice: failureOfSignIn() };
  let timer: ReturnType<typeof setTimeout>;
  // Each way in or out makes the answers void that are still on their way.
  let round = 0;
  const set = (change: Partial<Shown>) => show((now = { ...now, ...change }));
  const leave = (notice: string) => {
    round++;
    clearTimeout(timer);
    set({ caller: undefined, outage: undefined, notice });
  };
  const later = (pause: number) => {
    clearTimeout(timer);
    timer = setTimeout(look, pause);
  };
  const listener: Listener = {
    ...views,
    refused(problem) {
      // Otherwise the next one at this browser would be this person, once they are active again.
      if (problem.reason === 'PERSON_STOPPED' && !now.caller?.hasKey && now.standing?.principal)
        end().catch(() => undefined);
      if (now.caller || now.outage) leave(`You were signed out: ${problem.message}`);
    },
    async ranOut() {
      const standing = await ask();
      if (standing.problem === 'UNREACHABLE') throw new Unreachable(inWords(standing.problem));
      // What one person began is not done in the name of the next.
      return !!standing.principal && standing.principal === (now.caller?.me ?? standing).principal;
    },
  };

  /** ask renews the session if that is due, and leaves if it has ended. */
  async function ask(): Promise<Standing> {
    const began = round;
    const standing = await renew();
    if (began !== round) return standing;
    set({ standing });
    if (standing.principal) later(standing.renew_in_ms!);
    else if (standing.problem || now.caller) leave(`Your session has ended. ${inWords(standing.problem)}`);
    return standing;
  }

  /** update reads again what the caller may do, and in which projects. */
  async function update(api: Api, hasKey?: boolean) {
    const began = round;
    const found = await identify(api);
    if (began !== round) return;
    const isOther = now.caller && `${found.me.rights}` !== `${now.caller.me.rights}`;
    set({ caller: { api, ...found, hasKey }, notice: '' });
    if (isOther) views.changed();
  }

  /** look finds out who is signed in, and updates what is known of them: groups, grants and projects change. */
  async function look() {
    if (now.outage) return;
    // If this fails, so do the reads of the view, which say why.
    if (now.caller?.hasKey) return update(now.caller.api, true).catch(() => undefined);
    const began = round;
    try {
      const { principal } = await ask();
      if (!principal || began !== round) return;
      const api = now.caller?.me.principal === principal ? now.caller.api : new Api('', listener);
      await update(api);
    } catch (problem) {
      if (began !== round) return;
      if (now.caller) return later(retryPause);
      // A key needs no session.
      if (!now.standing?.principal) return;
      leave(`Sign-in failed: ${(problem as Error).message}`);
      if (!(problem instanceof Problem) || problem.status >= 500) later(retryPause);
    } finally {
      set({ isKnown: true });
    }
  }

  async function enter(key: string) {
    const api = new Api(key, listener);
    let shown: Partial<Shown>;
    try {
      shown = { caller: { api, ...(await identify(api)), hasKey: true } };
    } catch (problem) {
      if (!(await isOutage(api, problem))) throw problem;
      shown = { outage: { api, reason: (problem as Problem).message, retry: () => enter(key) } };
    }
    leave('');
    set(shown);
  }

  return {
    look,
    enter,
    /** signOut fails if the node does not answer, as only the node can remove the cookies. */
    async signOut() {
      if (!now.caller?.hasKey && !now.outage) await end();
      leave('');
      // Somebody may have added a provider meanwhile.
      set({ standing: await renew().catch(() => undefined) });
    },
  };
}

export function useCaller(views: Views) {
  const [shown, show] = useState<Shown>({ notice: '' });
  const door = useMemo(() => newDoor(views, show), []);
  // Who comes back from another tab may have changed something there, or signed in or out.
  useEffect(() => {
    void door.look();
    const back = () => {
      if (document.hidden) return;
      views.changed();
      void door.look();
    };
    document.addEventListener('visibilitychange', back);
    return () => document.removeEventListener('visibilitychange', back);
  }, []);
  return { ...shown, ...door };
}
