/** Relative to the compiled file, in build/test/support. */
export const policy = new URL('../../../test/node/policy.yaml', import.meta.url);

export const reader = (principal: string, resource = '/a') =>
  ({ kind: 'grant', principal, resource, roles: ['reader'] }) as const;
export const readers = (count: number) => Array.from({ length: count }, (_, i) => reader(`user-${i}`));
export const until = new Date('2090-01-01');
