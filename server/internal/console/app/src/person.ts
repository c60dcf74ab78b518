// The session of somebody who has signed in at a provider. The node keeps it in cookies, which this page cannot read.
import { Unreachable, inSession, requestTimeout, root } from './api';

/** What the node says about the session of this browser. */
export interface Standing {
  /** Empty if nobody is signed in. */
  principal: string;
  problem?: string;
  renew_in_ms?: number;
  groups_left_out?: number;
  /** How many providers the cluster has, with 2 for more. */
  providers: number;
}

const seeLog = 'The node’s log has the cause.';

const problems = new Map(
  Object.entries({
    NO_PROVIDER: 'The identity provider was deleted or changed, or has no client for the console.',
    UNREACHABLE: 'Your identity provider is not responding.',
    ADDRESS_DENIED:
      'Your identity provider has a private address or uses plain HTTP. An operator can allow that with --private-issuers on every node.',
    INTERRUPTED: 'The sign-in timed out or was started in another browser. Make sure that cookies are enabled.',
    REFUSED: `Your identity provider rejected the request. ${seeLog}`,
    BAD_TOKEN: `remit rejected the token from your identity provider. ${seeLog}`,
    NO_RENEWAL: 'Your identity provider does not renew sessions.',
    TOO_OLD: 'Sessions expire after 24 hours.',
  }),
);

/** inWords has nothing for a problem that the node does not name: an address can have any. */
export const inWords = (problem = '') => problems.get(problem) ?? '';

async function post<T>(step: string, body = {}): Promise<T> {
  // The answer may have the only refresh token that still works, also if the page has gone by then.
  const request = inSession({ method: 'POST', body: JSON.stringify(body), keepalive: true });
  const answer = await fetch(`${root}/console/session/${step}`, request).catch(() => undefined);
  if (!answer || answer.status >= 500) throw new Unreachable();
  if (!answer.ok) throw new Error(await answer.text());
  return answer.json();
}

/** Tabs take turns, as a refresh token may work only once. Browsers have no locks for pages without TLS, except on this machine. */
const inTurn = <T>(step: string): Promise<T> =>
  navigator.locks ? navigator.locks.request('remit-session', () => post<T>(step)) : post<T>(step);

/** inTime stops waiting for a request, but does not abort it: its response can still bring the cookies. */
function inTime<T>(request: Promise<T>, timeout = requestTimeout): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Unreachable()), timeout);
    request.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/** For a step in which the node may have to wait for the provider. */
const providerTimeout = 2 * requestTimeout;

let renewing: Promise<Standing> | undefined;

/** renew asks who is signed in. The node asks the provider if that is due. */
export function renew(): Promise<Standing> {
  renewing ??= inTurn<Standing>('renew').finally(() => (renewing = undefined));
  return inTime(renewing, providerTimeout);
}

export const end = () => inTime(inTurn('end'));

/** start leaves for the provider, which sends the browser back to this view. */
export async function start(provider: string, organisation: string) {
  const view = location.pathname.split('/').pop() + location.search;
  const started = post<{ url?: string; problem?: string }>('start', { provider, organisation_id: organisation, view });
  const { url, problem } = await inTime(started, providerTimeout);
  if (!url) throw new Error(inWords(problem));
  location.assign(url);
}

/** failureOfSignIn says why the browser has come back without a session, once. */
export function failureOfSignIn(): string {
  const words = inWords(location.hash.slice(1));
  if (words) history.replaceState(null, '', location.pathname + location.search);
  return words && `Sign-in failed. ${words}`;
}
