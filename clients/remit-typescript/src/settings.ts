import { invalid } from './errors.js';
import type { Fetch } from './fetch-transport.js';
import { quote } from './text.js';

export interface CacheOptions {
  /** The maximum staleness: cached decisions reflect every write acknowledged longer ago than this. At least 100. */
  maxAgeMs: number;
  /** The maximum number of cached decisions. Defaults to 10,000. */
  maxEntries?: number | undefined;
}

export interface RemitOptions {
  /** The node URLs, as an array or comma-separated. Defaults to `REMIT_URL`, or else `http://127.0.0.1:7600`. */
  url?: string | readonly string[] | undefined;
  /** The API key. Defaults to `REMIT_KEY`. */
  key?: string | undefined;
  /** The project name, which is optional with a project key. Defaults to `REMIT_PROJECT`. */
  project?: string | undefined;
  /** The CA for the nodes' certificates, as a PEM file path or PEM text. Defaults to `REMIT_TLS_CA`. Node.js only. */
  ca?: string | undefined;
  /** Allows `http://` to remote hosts, which sends the key unencrypted. Defaults to `REMIT_INSECURE`. */
  insecure?: boolean | undefined;
  /** The timeout of a call, including retries. Defaults to 10,000. */
  timeoutMs?: number | undefined;
  /**
   * How many reads, and how many writes, can be in flight at once. Further calls wait, within their timeout. Defaults to
   * 64 in Node.js, and to no limit in other runtimes.
   */
  maxConcurrency?: number | undefined;
  /**
   * Makes checks and list filters fail at once after every node has been unavailable for this long, until a probe
   * succeeds. By default, only the calls of an `Authorization` do, after 5,000.
   */
  failFastAfterMs?: number | undefined;
  /** Caches the decisions of `check`, `checkMany` and `filter`. Disabled by default. */
  cache?: CacheOptions | undefined;
  /**
   * Makes a check with `expected` return that decision. It then takes at most half a second, and emits a warning instead
   * of throwing.
   */
  shadow?: boolean | undefined;
  /** A custom `fetch` for all requests. It is then responsible for DNS and TLS. */
  fetch?: Fetch | undefined;
}

export interface Settings {
  readonly urls: readonly URL[];
  readonly key: string;
  readonly project: string;
  readonly ca: string | undefined;
  readonly timeoutMs: number;
  readonly maxConcurrency: number | undefined;
  readonly failFastAfterMs: number | undefined;
  readonly cache: { readonly maxAgeMs: number; readonly maxEntries: number } | undefined;
}

export function settingsOf(options: RemitOptions): Settings {
  // The defaults would apply instead of a URL that is given here, and so another cluster might answer.
  if (typeof options !== 'object' || options instanceof URL)
    throw wrong('expected an options object, as in new Remit({ url })');
  isSet('insecure', options.insecure);
  if (options.ca && options.fetch)
    throw wrong('ca does not apply to a custom fetch: configure that fetch to trust the certificate');
  const { cache, maxConcurrency, failFastAfterMs } = options;
  return {
    urls: urlsOf(
      options.url ?? env('REMIT_URL') ?? 'http://127.0.0.1:7600',
      options.insecure ?? env('REMIT_INSECURE') === 'true',
    ),
    key: keyOf(options.key ?? env('REMIT_KEY') ?? ''),
    project: options.project ?? env('REMIT_PROJECT') ?? '',
    ca: (options.ca ?? env('REMIT_TLS_CA')) || undefined,
    timeoutMs: atLeast(1, 'timeoutMs', options.timeoutMs ?? 10_000),
    maxConcurrency: maxConcurrency === undefined ? undefined : Math.floor(atLeast(1, 'maxConcurrency', maxConcurrency)),
    failFastAfterMs: failFastAfterMs === undefined ? undefined : atLeast(1, 'failFastAfterMs', failFastAfterMs),
    cache: cache && {
      maxAgeMs: atLeast(100, 'cache.maxAgeMs', cache.maxAgeMs),
      maxEntries: atLeast(1, 'cache.maxEntries', cache.maxEntries ?? 10_000),
    },
  };
}

/** Rejects what is only true by accident, such as "false" or a promise. */
export function isSet(name: string, value: boolean | undefined): boolean {
  if (typeof (value ?? false) === 'boolean') return value === true;
  throw wrong(`invalid ${name} ${quote(value)}: expected true or false`);
}

export function atLeast(least: number, name: string, value: number): number {
  if (Number.isFinite(value) && value >= least) return value;
  throw wrong(`invalid ${name} ${quote(value)}: expected a finite number of at least ${least}`);
}

function env(name: string): string | undefined {
  return (typeof process === 'undefined' ? undefined : process.env[name]?.trim()) || undefined;
}

function wrong(message: string): Error {
  return invalid('INVALID_SETTING', message);
}

function keyOf(text: string): string {
  const key = text.trim();
  if (key === '') throw wrong('missing API key: set REMIT_KEY, or pass the key option');
  // HTTP libraries would refuse it too, but quote it in their error.
  if (!/^[!-~]+$/.test(key)) throw wrong('the API key contains invalid characters: copy it again');
  return key;
}

function urlsOf(given: string | readonly string[], insecure: boolean): URL[] {
  const texts = (typeof given === 'string' ? given.split(',') : given).map((text) => text.trim()).filter(Boolean);
  if (texts.length === 0) throw wrong('a URL is required, such as https://remit.example.com:7600');
  return [...new Set(texts)].map((text) => urlOf(text, insecure));
}

function urlOf(text: string, insecure: boolean): URL {
  if (/[@?#]/.test(text)) throw wrong('a URL contains a password, a query or a fragment: remove it');
  if (!/^https?:\/\//i.test(text) || !URL.canParse(text)) {
    throw wrong(`invalid node URL ${quote(text)}: expected a URL such as https://remit.example.com:7600`);
  }
  const url = new URL(text.endsWith('/') ? text : `${text}/`);
  const isLoopback = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(url.hostname);
  if (url.protocol === 'http:' && !isLoopback && !insecure) {
    throw wrong(
      `${quote(text)} would send the key over the network unencrypted: use https://, or set insecure or REMIT_INSECURE=true`,
    );
  }
  return url;
}
