// A real identity provider for the tests: a process of bin/idp.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { Page } from '@playwright/test';

const program = join(import.meta.dirname, '../../../../../bin/idp');

/** startIdp starts one whose ID tokens are good for a lifetime, such as 2s. */
export async function startIdp(lifetime: string) {
  const redirects = ['', '/remit'].flatMap((root) => [
    '-redirect',
    `http://localhost:*${root}/console/session/callback`,
  ]);
  const child = spawn(program, ['-lifetime', lifetime, ...redirects], { stdio: ['ignore', 'pipe', 'ignore'] });
  await once(child, 'spawn');
  const issuer = String(await once(child.stdout, 'data')).trim();
  return {
    issuer,
    end: () => child.kill('SIGKILL'),
    /** set adds a user, or replaces all of one. */
    async set(name: string, user: { groups?: string[]; disabled?: boolean }) {
      const answer = await fetch(`${issuer}/control/users/${name}`, { method: 'PUT', body: JSON.stringify(user) });
      if (!answer.ok) throw new Error(await answer.text());
    },
    /** refreshTokens returns how many the provider has issued to a user, and how many of them it still accepts. */
    async refreshTokens(name: string): Promise<{ issued: number; valid: number }> {
      return (await fetch(`${issuer}/control/users/${name}/refresh-tokens`)).json();
    },
    /** idToken signs a user in as a program does. */
    async idToken(name: string): Promise<string> {
      const client = { client_id: 'console', redirect_uri: 'http://localhost:1/console/session/callback' };
      const next = async (url: URL | string, form?: Record<string, string>) => {
        const answer = await fetch(url, {
          redirect: 'manual',
          ...(form && { method: 'POST', body: new URLSearchParams(form) }),
        });
        return new URL(answer.headers.get('Location')!, issuer);
      };
      const login = await next(
        `${issuer}/auth?${new URLSearchParams({ ...client, response_type: 'code', scope: 'openid email' })}`,
      );
      const id = login.searchParams.get('authRequestID')!;
      const code = (await next(await next(login, { id, username: name, password: 'password' }))).searchParams.get(
        'code',
      )!;
      const body = new URLSearchParams({
        ...client,
        client_secret: 'console-secret',
        grant_type: 'authorization_code',
        code,
      });
      return (await (await fetch(`${issuer}/oauth/token`, { method: 'POST', body })).json()).id_token;
    },
  };
}

export type Idp = Awaited<ReturnType<typeof startIdp>>;

/** logIn fills in the provider's own page. */
export async function logIn(page: Page, name: string) {
  await page.getByLabel('Username:').fill(name);
  await page.getByLabel('Password:').fill('password');
  await page.getByRole('button', { name: 'Login' }).click();
}
