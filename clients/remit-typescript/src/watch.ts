// Follows the history by long polling. Every poll names its position, so any node can serve it.
import { type Answer, field, isObjects, tokenOf } from './answer.js';
import { isWorthRetry } from './attempts.js';
import { RemitError } from './errors.js';
import { type HistoryEvent, parseEvent } from './events.js';
import type { Session } from './session.js';
import { sleep } from './time.js';
import { filterText, withQuery } from './url.js';

/** How long a node waits for an event. */
export const pollMs = 20_000;
const retryMs = 1000;

export interface WatchOptions {
  /** The revision token to start after. Defaults to now. If it is too old, the watch fails with `HISTORY_NOT_KEPT`. */
  after?: string | undefined;
  /** Selects the changes that can affect this principal's access. */
  principal?: string | undefined;
  /** Selects the changes that can affect access on or below this resource. */
  resource?: string | undefined;
  /** Selects changes to and grants of this role. */
  role?: string | undefined;
  /** Selects changes to and grants of this permission. */
  permission?: string | undefined;
  /** Selects the changes made with the API key of this name or ID. */
  key?: string | undefined;
  /** Selects the changes made on behalf of this person. */
  onBehalfOf?: string | undefined;
  /** Selects privilege escalations. */
  escalations?: boolean | undefined;
  /** Stops the watch, which then throws the signal's reason. Leaving the loop also stops it. */
  signal?: AbortSignal | undefined;
}

/** The events of a project, oldest first. A second loop continues where the first one stopped. */
export interface Watch extends AsyncIterable<HistoryEvent> {
  /** The token to pass as `after` to resume after the last delivered event. It also advances while nothing matches. */
  readonly position: string;
}

export async function startWatch(session: Session, options: WatchOptions): Promise<Watch> {
  const { signal } = options;
  const filters = {
    project_name: session.project,
    principal_id: filterText(options.principal, 'principal'),
    resource_uri: filterText(options.resource, 'resource'),
    role: filterText(options.role, 'role'),
    permission: filterText(options.permission, 'permission'),
    key: filterText(options.key, 'key'),
    on_behalf_of: filterText(options.onBehalfOf, 'onBehalfOf'),
    escalations: options.escalations,
  };
  // Retrying a poll without a position would skip the events in between.
  let position = options.after || (await now(session, signal));
  return {
    get position() {
      return position;
    },
    async *[Symbol.asyncIterator]() {
      for (;;) {
        const answer = await poll(session, 'history-service/v1/events/next', { ...filters, after: position }, signal);
        for (const event of field(answer, 'events', isObjects).map(parseEvent)) {
          signal?.throwIfAborted();
          position = event.token;
          yield event;
        }
        position = tokenOf(answer).text;
      }
    },
  };
}

export async function now(session: Session, signal: AbortSignal | undefined): Promise<string> {
  const path = withQuery('history-service/v1/change', { project_name: session.project });
  return tokenOf(await session.send({ path }, session.begin({ signal }))).text;
}

export async function poll(
  session: Session,
  path: string,
  query: Record<string, unknown>,
  signal: AbortSignal | undefined,
): Promise<Answer> {
  const call = { path: withQuery(path, query), extraMs: pollMs, isLongPoll: true };
  for (;;) {
    try {
      // This leaves time for a whole poll after one to a hung node.
      return await session.send(call, session.begin({ signal, timeoutMs: 3 * pollMs }));
    } catch (error) {
      if (!(error instanceof RemitError) || !isWorthRetry(error)) throw error;
      await sleep(Math.max(Number(error.metadata.retry_after) * 1000 || 0, retryMs), { signal });
    }
  }
}
