// What "#platform" is outside of Node.
import { invalid } from './errors.js';
import { fetchTransport } from './fetch-transport.js';
import type { Transport } from './transport.js';

// These runtimes manage connections themselves. Some drop a request's pending work, which would never release its slot.
export const defaultConcurrency = Infinity;

export function warn(message: string): void {
  console.warn(`RemitWarning: ${message}`);
}

export function platformTransport(ca: string | undefined): Transport {
  if (ca !== undefined) {
    throw invalid('INVALID_SETTING', 'ca and REMIT_TLS_CA only work in Node: pass a fetch that trusts the certificate');
  }
  return fetchTransport((url, init) => fetch(url, init));
}
