import { isObject } from './answer.js';
import { signalOf } from './time.js';
import { maxAnswerBytes, NotSent, tooLarge, type Transport } from './transport.js';

/** As much of `fetch` as the client needs. */
export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

export function fetchTransport(fetch: Fetch): Transport {
  return {
    async send({ url, method, headers, body }, cancellation) {
      let response;
      try {
        response = await fetch(url.href, {
          method,
          ...(body !== undefined && { body }),
          headers,
          signal: signalOf(cancellation),
          redirect: 'manual',
          cache: 'no-store', // Next.js would keep answers otherwise
        });
      } catch (error) {
        const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
        throw cause instanceof Error && wasNotConnected(cause) ? new NotSent(cause) : cause;
      }
      return {
        status: response.status,
        retryAfter: response.headers?.get('retry-after') ?? undefined,
        body: response.body ? await readBody(response.body) : '',
      };
    },
  };
}

// Only Node's fetch tells. Elsewhere, every failure leaves the outcome of a write unknown.
function wasNotConnected(cause: unknown): boolean {
  return isObject(cause) && (cause.code === 'ECONNREFUSED' || cause.code === 'ENOTFOUND');
}

async function readBody(stream: ReadableStream<Uint8Array>): Promise<string> {
  const reader = stream.getReader(); // not all runtimes can iterate over a stream
  const decoder = new TextDecoder();
  let text = '';
  let bytes = 0;
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    bytes += chunk.value.length;
    if (bytes > maxAnswerBytes) throw tooLarge();
    text += decoder.decode(chunk.value, { stream: true });
  }
  return text + decoder.decode();
}
