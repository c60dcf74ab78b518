// Exact arithmetic on decimal numbers, which can have more digits than a double.

export function placesOf(number: string): number {
  return number.split('.')[1]?.length ?? 0;
}

/** Moves the decimal point to the right, and truncates. */
function scaled(number: string, places: number): bigint {
  const [whole, fraction = ''] = number.split('.');
  return BigInt(`${whole}${fraction.slice(0, places).padEnd(places, '0')}`);
}

/** Returns -1, 0 or 1. */
export function compareDecimals(a: string, b: string): number {
  const places = Math.max(placesOf(a), placesOf(b));
  return Math.sign(Number(scaled(a, places) - scaled(b, places)));
}

/** Returns a comparison with the same result for all numbers with so many places. It is never wider for others. */
export function rounded(sign: string, bound: string, places: number): [sign: string, bound: string] {
  const truncated = scaled(bound, places);
  const order = compareDecimals(format(truncated, places), bound);
  if (order === 0) return [sign, format(truncated, places)];
  const floor = order > 0 ? truncated - 1n : truncated;
  return sign.startsWith('<') ? ['<=', format(floor, places)] : ['>=', format(floor + 1n, places)];
}

function format(n: bigint, places: number): string {
  if (places === 0) return String(n);
  const digits = String(n < 0n ? -n : n).padStart(places + 1, '0');
  return `${n < 0n ? '-' : ''}${digits.slice(0, -places)}.${digits.slice(-places)}`;
}

export function isInt32(integer: string): boolean {
  return Number(integer) === (Number(integer) | 0);
}

export function isSafe(integer: string): boolean {
  return Number.isSafeInteger(Number(integer));
}
