import { readDurationFromConfig, type Config } from '@backstage/config';
import { durationToMilliseconds } from '@backstage/types';
import DataLoader from 'dataloader';
import { randomBytes } from 'node:crypto';

/** Who asks: a user, and the groups that Backstage knows them to be in. */
export interface Principal {
  id: string;
  groups: string[];
}

/** Where a principal has a permission: on some resources and below them, but in a closed one only on those inside it. */
export interface Held {
  resources: string[];
  closed: string[];
}

interface Question {
  principal: Principal;
  permission: string;
  resource: string;
}

/** Why a call of remit failed, for the operator. */
export class RemitError extends Error {
  constructor(
    message: string,
    /** The HTTP status, if there was an answer. */
    readonly status?: number,
  ) {
    super(message);
    this.name = 'RemitError';
  }
}

/** No relay of a mapping has made progress within its lag bound. Every node says the same, so no other is asked. */
export class StaleMappingError extends Error {
  override name = 'StaleMappingError';
}

// remit takes 1,000 questions in a call. But a call with more than 100 has a much lower rate limit.
const questionsInCall = 100;
// remit takes 20,000 texts in a call, names of members included. Each question repeats its groups.
const textsInCall = 20_000;
const textsInQuestion = 8;
const pageSize = 1000;
// Many proxies take an address of 8,192 characters. The rest is for the path and what a proxy adds.
const addressRoom = 7_000;

/** Calls the REST API of remit. */
export class RemitClient {
  private readonly answers = new Map<string, Promise<unknown>>();
  private readonly questions = new DataLoader<Question, boolean>(asked => this.batchCheck(asked), {
    cache: false,
    maxBatchSize: questionsInCall,
  });

  constructor(
    private readonly options: { url: string; key: string; project?: string; timeout: number; keepAnswers: number },
  ) {}

  static fromConfig(config: Config): RemitClient {
    const duration = (key: string, otherwise: number) =>
      config.has(key) ? durationToMilliseconds(readDurationFromConfig(config, { key })) : otherwise;
    return new RemitClient({
      url: config.getString('url').replace(/\/*\s*(,|$)\s*/g, '$1'),
      key: config.getString('key'),
      project: config.getOptionalString('project'),
      timeout: duration('timeout', 3_000),
      keepAnswers: duration('keepAnswers', 0),
    });
  }

  /** Says whether a principal has a permission on a resource. Questions asked at the same time share a call. */
  check(principal: Principal, permission: string, resource: string): Promise<boolean> {
    const question = { principal, permission, resource };
    return this.shared(['check', question], () => this.questions.load(question));
  }

  /** Returns the shortest list of resources on which, and below which, a principal has a permission. */
  resources(principal: Principal, permission: string, below: string): Promise<Held> {
    return this.shared(['resources', principal, permission, below], async () => {
      const held: Held = { resources: [], closed: [] };
      const signal = AbortSignal.timeout(this.options.timeout);
      const path = '/access-service/v1/resources';
      const asked = { principal_id: principal.id, permission, below };
      let cursor = '';
      do {
        const query = new URLSearchParams({
          ...asked,
          accept_closed_resources: 'true',
          accept_paged_closed_resources: 'true',
          limit: `${pageSize}`,
        });
        principal.groups.forEach(group => query.append('groups', group));
        if (cursor) query.set('cursor', cursor);
        const pagination = { limit: pageSize, cursor };
        const accepted = { accept_closed_resources: true, accept_paged_closed_resources: true };
        const body = { ...asked, ...accepted, groups: principal.groups, pagination };
        const page = await (`${query}`.length < addressRoom
          ? this.call('GET', path, { query, signal })
          : this.call('POST', path, { body, signal }));
        held.resources.push(...(page.resource_uris ?? []));
        held.closed.push(...(page.closed_resources ?? []));
        cursor = page.pagination?.next_cursor ?? '';
      } while (cursor);
      return held;
    });
  }

  /** Creates a permission. One that exists stays as it is. */
  async createPermission(name: string, description: string): Promise<void> {
    const path = '/permissions-service/v1/permissions';
    try {
      await this.call('GET', `${path}/${encodeURIComponent(name)}`, {});
    } catch (error) {
      if (!(error instanceof RemitError) || error.status !== 404) throw error;
      await this.call('POST', path, { body: { name, description } });
    }
  }

  private async batchCheck(asked: readonly Question[]): Promise<Array<boolean | Error>> {
    const texts = asked.reduce((sum, { principal }) => sum + textsInQuestion + principal.groups.length, 0);
    if (texts > textsInCall - 100 && asked.length > 1) {
      const half = asked.length >> 1;
      return (await Promise.all([this.batchCheck(asked.slice(0, half)), this.batchCheck(asked.slice(half))])).flat();
    }
    const checks = asked.map(({ principal, permission, resource }) => ({
      principal_id: principal.id,
      groups: principal.groups,
      permission,
      resource_uri: resource,
    }));
    const { results } = await this.call('POST', '/access-service/v1/batch-check', { body: { checks } });
    return asked.map((question, i) => {
      const problem = results[i].error;
      return problem
        ? new RemitError(`remit cannot decide ${question.permission} on ${question.resource}: ${problem.message}`)
        : results[i].allowed === true;
    });
  }

  /**
   * Asks once for callers that want the same at the same time, or as long as answers are kept. Later callers do not wait
   * for an earlier question: there may have been a revocation in between.
   */
  private shared<T>(question: unknown, ask: () => Promise<T>): Promise<T> {
    const key = JSON.stringify(question);
    const known = this.answers.get(key);
    if (known) return known as Promise<T>;
    const answer = ask();
    const forget = () => this.answers.delete(key);
    this.answers.set(key, answer);
    if (this.options.keepAnswers > 0) {
      answer.then(() => setTimeout(forget, this.options.keepAnswers).unref(), forget);
    } else {
      setImmediate(forget);
    }
    return answer;
  }

  /** Calls a node. If it is silent for a second, or cannot answer, the next one is asked. */
  private async call(
    method: 'GET' | 'POST',
    path: string,
    {
      query = new URLSearchParams(),
      body,
      signal = AbortSignal.timeout(this.options.timeout),
    }: { query?: URLSearchParams; body?: object; signal?: AbortSignal },
  ): Promise<any> {
    const { url, key, project, timeout } = this.options;
    if (project && method === 'GET') query.set('project_name', project);
    const request = {
      method,
      headers: {
        authorization: `Bearer ${key}`,
        'content-type': 'application/json',
        'remit-request-id': randomBytes(16).toString('hex'), // by it, remit does a write only once
      },
      body: body && JSON.stringify({ ...body, project_name: project }),
    };
    let failure: RemitError | undefined;
    for (const patience of [1_000, timeout]) {
      for (const node of url.split(',')) {
        if (signal.aborted) break;
        try {
          const attempt = AbortSignal.any([signal, AbortSignal.timeout(patience)]);
          const response = await fetch(`${node}${path}?${query}`, { ...request, signal: attempt });
          if (response.ok) return await response.json();
          const answer: any = await response.json().catch(() => undefined);
          const reason = messageOf(answer?.error) ?? 'this does not seem to be the REST address of remit';
          if (answer?.error?.reason === 'MAPPING_STALE') throw new StaleMappingError(reason);
          failure = new RemitError(`remit at ${node} answered ${response.status}: ${reason}`, response.status);
        } catch (error: any) {
          if (error instanceof StaleMappingError) throw error;
          const late = error.name === 'TimeoutError';
          const why = late ? `nothing came within ${Math.min(patience, timeout)} ms` : (error.cause ?? error).message;
          failure = new RemitError(`remit at ${node} gave no answer: ${why}`);
        }
        if (failure.status && failure.status < 502) throw failure;
      }
    }
    throw failure ?? new RemitError(`remit at ${url} gave no answer: nothing came within ${timeout} ms`);
  }
}

/** Returns the message of a node's error. Only a node of an older release does not know a method or a field that this client uses. */
function messageOf(error: { reason?: string; message?: string } | undefined): string | undefined {
  const isUnknownField = error?.reason === 'INVALID_BODY' && error.message?.startsWith('unknown field');
  if (isUnknownField || error?.reason === 'UNKNOWN_PARAMETER' || error?.reason === 'UNKNOWN_METHOD') {
    return 'the node runs an older release that does not support this request: upgrade every node';
  }
  return error?.message;
}
