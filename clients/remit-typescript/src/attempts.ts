import { type Answer, errorOf, parseAnswer, unexpected } from './answer.js';
import { RemitError } from './errors.js';
import { type Node, Nodes, urlOf } from './nodes.js';
import type { Settings } from './settings.js';
import { sleep, TimedOut, type Waiter, within } from './time.js';
import { type HttpMethod, type HttpResponse, NotSent, type Transport } from './transport.js';

const attemptMs = 800;
const firstPauseMs = 50;
const maxPauseMs = 1000;

export interface Limits extends Waiter {
  /** By `performance.now()`. */
  readonly deadline: number;
}

export interface Call {
  /** Without a slash in front, so that it stays below the path of the URL. */
  readonly path: string;
  readonly body?: object;
  /** Defaults to POST with a body, and to GET without one. */
  readonly method?: HttpMethod;
  readonly headers?: Readonly<Record<string, string>>;
  /** Only writes have one. */
  readonly requestId?: string;
  /** How much longer than usual an attempt may take. */
  readonly extraMs?: number;
}

export interface Reply {
  readonly answer: Answer;
  /** When the attempt that succeeded began. */
  readonly sentAt: number;
}

/** An attempt that is worth another one. Without `error`, no node has answered. */
interface Failure {
  readonly error?: RemitError;
  readonly cause?: unknown;
  readonly mayBeApplied: boolean;
}

/** Asks one node after the other, until one answers or the deadline comes. */
export class Attempts {
  readonly #nodes: Nodes;
  readonly #transport: Transport;
  readonly #authorization: string;
  #isClosed = false;

  constructor({ urls, key }: Settings, transport: Transport) {
    this.#nodes = new Nodes(urls, transport);
    this.#transport = transport;
    this.#authorization = `Bearer ${key}`;
  }

  async call(call: Call, limits: Limits): Promise<Reply> {
    const body = call.body && JSON.stringify(call.body);
    const left = () => limits.deadline - performance.now();
    const asked = new Set<Node>();
    const failures: Failure[] = [];

    this.#nodes.refresh();
    for (let round = 0; left() > 0 && !this.#isClosed;) {
      const ms = Math.min((attemptMs + (call.extraMs ?? 0)) * 2 ** round, left());
      const node = this.#nodes.next(asked);
      if (!node) {
        if (await this.#awaitLookup(Math.min(attemptMs, left()), limits)) continue;
        this.#nodes.refresh();
        const pauseMs = Math.min(firstPauseMs * 2 ** round++, maxPauseMs) * (1 - Math.random() / 2);
        await sleep(Math.min(pauseMs, left()), limits);
        asked.clear();
        continue;
      }

      const outcome = await this.#attempt(node, call, body, ms, limits);
      if ('answer' in outcome) return outcome;
      failures.push(outcome);
      if (outcome.error?.reason === 'RATE_LIMIT_EXCEEDED') {
        const waitMs = Math.max(Number(outcome.error.metadata.retry_after) * 1000 || 1000, firstPauseMs);
        if (waitMs >= left()) break;
        await sleep(waitMs, limits);
      } else {
        this.#nodes.failed(node);
        asked.add(node);
      }
    }
    throw this.#lastError(call, failures);
  }

  close(): void {
    this.#isClosed = true;
    this.#transport.close?.();
  }

  /** Says whether a lookup has ended, so that there may be more nodes. */
  async #awaitLookup(ms: number, limits: Limits): Promise<boolean> {
    const lookup = this.#nodes.firstLookup();
    if (!lookup) return false;
    try {
      await within(ms, limits, () => lookup);
      return true;
    } catch (error) {
      if (error instanceof TimedOut) return false;
      throw error;
    }
  }

  /** Throws the errors that another attempt would not mend. */
  async #attempt(
    node: Node,
    call: Call,
    body: string | undefined,
    ms: number,
    limits: Limits,
  ): Promise<Reply | Failure> {
    const headers: Record<string, string> = {
      authorization: this.#authorization,
      'remit-bounded-staleness': 'true',
      ...call.headers,
    };
    if (body !== undefined) headers['content-type'] = 'application/json';
    if (call.requestId !== undefined) headers['remit-request-id'] = call.requestId;
    const request = {
      url: urlOf(node, call.path),
      address: node.address,
      method: call.method ?? (body === undefined ? 'GET' : 'POST'),
      headers,
      body,
      isBackground: limits.isBackground ?? false,
    };
    const sentAt = performance.now();
    let response: HttpResponse;
    try {
      response = await within(ms, limits, (cancellation) => this.#transport.send(request, cancellation));
    } catch (error) {
      limits.signal?.throwIfAborted();
      if (error instanceof RemitError) throw error;
      const cause = new Error(`${node.url.host}: ${messageOf(error)}`, { cause: error });
      return { cause, mayBeApplied: !(error instanceof NotSent) };
    }

    const { status } = response;
    const answer = parseAnswer(response.body);
    const error = answer && errorOf(answer);
    if (error && isWorthRetry(error)) {
      return { error, mayBeApplied: error.reason === 'OUTCOME_UNKNOWN' || error.code === 'DEADLINE_EXCEEDED' };
    }
    if (!error && (status === 408 || status === 429 || status >= 500)) {
      return { cause: new Error(`${node.url.host}: HTTP status ${status}`), mayBeApplied: true };
    }
    if (!error && (status !== 200 || !answer)) {
      this.#nodes.failed(node);
      throw unexpected(`${node.url.host} returned an unexpected response with HTTP status ${status}`);
    }
    this.#nodes.answered(node);
    if (error || !answer) throw error;
    return { answer, sentAt };
  }

  #lastError({ requestId }: Call, failures: Failure[]): RemitError {
    const error = failures.findLast((failure) => failure.error)?.error;
    const cause = error ?? failures.at(-1)?.cause ?? this.#nodes.lookupError;
    const why = cause === undefined ? '' : ` (${messageOf(cause)})`;
    if (requestId !== undefined && failures.some((failure) => failure.mayBeApplied)) {
      const message = `the write may have been applied${why}: retry it with requestId ${requestId}`;
      return new RemitError('UNAVAILABLE', 'OUTCOME_UNKNOWN', message, { request_id: requestId }, { cause });
    }
    if (this.#isClosed) return new RemitError('CANCELLED', 'CLIENT_CLOSED', 'the client is closed: create a new one');
    const message = `no node responded in time${why}: check the URL, and that the nodes are running`;
    return error ?? new RemitError('UNAVAILABLE', 'NO_ANSWER', message, {}, { cause });
  }
}

export function isWorthRetry({ code, reason }: RemitError): boolean {
  if (code === 'DEADLINE_EXCEEDED') return reason !== 'NOT_EVERYWHERE';
  return code === 'UNAVAILABLE' || reason === 'NODE_BUSY' || reason === 'RATE_LIMIT_EXCEEDED';
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
