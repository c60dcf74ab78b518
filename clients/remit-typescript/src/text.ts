const encoder = new TextEncoder();

/** The length in UTF-8, which is what the limits of remit count. */
export function byteLength(text: string): number {
  return /\P{ASCII}/u.test(text) ? encoder.encode(text).length : text.length;
}

/** Words a value for a message. Objects are not shown: they may be large, or have secrets. */
export function quote(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value.length > 256 ? `${value.slice(0, 256)}…` : value);
  if (typeof value === 'function') return 'a function';
  return typeof value === 'object' && value !== null ? 'an object' : String(value);
}

/** Whether a number is too large to be exact, so that it may be the neighbour of the ID that the caller means. */
export function mayBeRounded(value: unknown): boolean {
  return typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER;
}

/** Writes a finite number without an exponent: for remit, 1e21 is no number. */
export function decimal(number: number | bigint): string {
  const text = String(number);
  if (!text.includes('e')) return text;
  const [, sign, first, fraction = '', exponent] = /^(-?)(\d)(?:\.(\d+))?e([+-]\d+)$/.exec(text) ?? [];
  if (exponent === undefined) return text;
  const shift = Number(exponent);
  return shift > 0
    ? `${sign}${first}${fraction.padEnd(shift, '0')}`
    : `${sign}0.${'0'.repeat(-shift - 1)}${first}${fraction}`;
}
