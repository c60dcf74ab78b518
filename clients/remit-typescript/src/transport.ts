import { unexpected } from './answer.js';
import type { Cancellation } from './time.js';

export type HttpMethod = 'GET' | 'POST' | 'PUT' | 'DELETE';

/** One attempt of a call. */
export interface HttpRequest {
  readonly url: URL;
  /** Where to connect, if the transport has looked up the host of the URL. */
  readonly address: string | undefined;
  readonly headers: Readonly<Record<string, string>>;
  readonly method: HttpMethod;
  readonly body: string | undefined;
  /** Whether the process may end before the answer comes. */
  readonly isBackground: boolean;
}

export interface HttpResponse {
  readonly status: number;
  readonly body: string;
  /** The header `Retry-After`. */
  readonly retryAfter: string | undefined;
}

/** What differs between Node and runtimes that have only `fetch`. */
export interface Transport {
  /** All addresses of a host, if the transport can choose between them. */
  lookup?(host: string): Promise<string[]>;
  send(request: HttpRequest, cancellation: Cancellation): Promise<HttpResponse>;
  close?(): void;
}

/** There was no connection, so a write has certainly not been applied. */
export class NotSent extends Error {
  constructor(cause: Error) {
    super(cause.message, { cause });
  }
}

// Nodes put less than 4 MiB into a page. Escapes in JSON can make that six times as long.
export const maxAnswerBytes = 32 << 20;

export function tooLarge(): Error {
  return unexpected(`the response exceeds ${maxAnswerBytes} bytes`);
}
