// The display names of resources and principals, which are looked up in batches.
import { useEffect, useState } from 'preact/hooks';
import type { Api } from './api';
import { everyone } from './everyone';
import type { Found, NamedPrincipal } from './messages';
import { describe, isLinkable } from './resources';
import { useSession } from './session';

type Names = Map<string, string>;

type Lookup = (api: Api, project: string, keys: string[]) => Promise<Names>;

const principalsPath = '/access-service/v1/principal-descriptions';

const lookups = {
  resource: async (api, project, uris) =>
    new Map((await describe(api, project, uris)).map((one) => [one.resource_uri, one.display_name])),
  principal: async (api, project, ids) => {
    const asked = { project_name: project, principal_ids: ids };
    const { principals } = await api.ask<{ principals: NamedPrincipal[] }>(principalsPath, asked);
    return new Map(principals.map((one) => [one.principal_id, one.display_name]));
  },
} satisfies Record<string, Lookup>;

const batchSize = 100;

/** A NameLoader batches the lookups of one render, and sends one batch at a time so that a long list does not delay other requests. */
class NameLoader {
  private readonly pending = new Map<string, Promise<Names>>();
  private batch: string[] = [];
  private last: Promise<Names> = Promise.resolve(new Map());

  constructor(
    private readonly lookUp: (keys: string[]) => Promise<Names>,
    readonly changes: number,
  ) {}

  async load(key: string): Promise<string> {
    if (!this.pending.has(key)) {
      if (this.batch.length % batchSize === 0) {
        const batch: string[] = (this.batch = []);
        this.last = this.last.then(() => this.send(batch));
      }
      this.batch.push(key);
      this.pending.set(key, this.last);
    }
    return (await this.pending.get(key)!).get(key) ?? '';
  }

  private async send(batch: string[]) {
    if (batch === this.batch) this.batch = [];
    // A list is usable without display names.
    const names = await this.lookUp(batch).catch((): Names => new Map());
    batch.forEach((key) => this.pending.delete(key));
    return names;
  }
}

export type NameKind = keyof typeof lookups;

/** isNameable says whether a principal can have a display name. Groups and API keys have names of their own. */
export const isNameable = (id: string) => !!id && id !== everyone && !/^(group|key):/.test(id);

/** useDisplayName returns the display name of a resource or principal, or nothing. Without a project, it is in the current one. */
export function useDisplayName(kind: NameKind, of: string, projectName?: string): string {
  const { api, changes, kept, tenants, can, project: current } = useSession();
  const project = projectName || current;
  const key = `${project} ${of}`;
  const [named, setNamed] = useState<{ key: string; name: string }>();
  useEffect(() => {
    const mayHaveOne =
      kind === 'resource' ? isLinkable(of) : isNameable(of) && can('principal.list') && tenants.length === 0;
    if (project === 'remit' || !mayHaveOne) return;
    const place = `${kind} names in ${project}`;
    let loader = kept.get(place) as NameLoader | undefined;
    if (loader?.changes !== changes)
      kept.set(place, (loader = new NameLoader((keys) => lookups[kind](api, project, keys), changes)));
    let isCurrent = true;
    void loader.load(of).then((name) => isCurrent && setNamed(name ? { key, name } : undefined));
    return () => void (isCurrent = false);
  }, [key, changes]);
  return named?.key === key ? named.name : '';
}

const wordsOf = (text: string) => ` ${text.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase().trim()} `;

/** calledIn returns the principals that a search found whose display name has a text as whole words, unless the text is an ID. */
export function calledIn(found: Found | undefined, text: string): string[] {
  const named = found?.named_principals ?? [];
  if (found?.principals.includes(text) || named.some((one) => one.principal_id === text)) return [];
  return named.filter((one) => wordsOf(one.display_name).includes(wordsOf(text))).map((one) => one.principal_id);
}
