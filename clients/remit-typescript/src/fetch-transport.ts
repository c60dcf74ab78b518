import { isObject } from './answer.js';
import { NotSent, readBody, type Transport } from './transport.js';

/** As much of `fetch` as the client needs. */
export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

export function fetchTransport(fetch: Fetch): Transport {
  return {
    async send({ url, method, headers, body, signal }) {
      let response;
      try {
        response = await fetch(url.href, {
          method,
          ...(body !== undefined && { body }),
          headers,
          signal,
          redirect: 'manual',
          cache: 'no-store', // Next.js would keep answers otherwise
        });
      } catch (error) {
        const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
        throw cause instanceof Error && wasNotConnected(cause) ? new NotSent(cause) : cause;
      }
      return { status: response.status, body: response.body ? await readBody(chunksOf(response.body)) : '' };
    },
  };
}

// Only Node's fetch tells. Elsewhere, every failure leaves the outcome of a write unknown.
function wasNotConnected(cause: unknown): boolean {
  return isObject(cause) && (cause.code === 'ECONNREFUSED' || cause.code === 'ENOTFOUND');
}

// Not all runtimes can iterate over a stream.
async function* chunksOf(stream: ReadableStream<Uint8Array>): AsyncIterable<Uint8Array> {
  const reader = stream.getReader();
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) yield chunk.value;
}
