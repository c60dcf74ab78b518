/** A revision token, as clients read it to compare it with others. */
export interface Token {
  readonly text: string;
  readonly cluster: string;
  readonly epoch: string;
  readonly revision: bigint;
}

// The places of the parts in a token's bytes. The version is before them.
const clusterAt = 1;
const epochAt = 17;
const revisionAt = 33;
const sumAt = 41;

// Between two writes, all responses have the same token.
let latest: Token | undefined;

export function parseToken(text: string): Token | undefined {
  if (text === '') return undefined; // which must not displace the latest token
  if (latest?.text !== text) latest = decode(text);
  return latest;
}

function decode(text: string): Token | undefined {
  if (!/^[\w-]{60}$/.test(text)) return undefined;
  const binary = atob(text.replaceAll('-', '+').replaceAll('_', '/'));
  const bytes = Uint8Array.from(binary, (byte) => byte.charCodeAt(0));
  const view = new DataView(bytes.buffer);
  if (bytes[0] !== 1 || view.getUint32(sumAt) !== crc32(bytes.subarray(0, sumAt))) return undefined;
  const [cluster, epoch] = [binary.slice(clusterAt, epochAt), binary.slice(epochAt, revisionAt)];
  return { text, cluster, epoch, revision: view.getBigUint64(revisionAt) };
}

export function isSameEpoch(a: Token, b: Token): boolean {
  return a.cluster === b.cluster && a.epoch === b.epoch;
}

export function isAtLeast(a: Token, b: Token): boolean {
  return isSameEpoch(a, b) && a.revision >= b.revision;
}

function crc32(bytes: Uint8Array): number {
  let sum = ~0;
  for (const byte of bytes) {
    sum ^= byte;
    for (let bit = 0; bit < 8; bit++) sum = (sum >>> 1) ^ (sum & 1 ? 0xedb88320 : 0);
  }
  return ~sum >>> 0;
}
