// What remit stores about a resource besides its grants: its display name and its links.
import { useEffect, useState } from 'preact/hooks';
import { isTooOld, type Api, type Values } from './api';
import type { ResourceDescription, ResourceLink } from './messages';
import { listOf, useRead, type ReadPage } from './reading';
import { noneIf, unlessDenied } from './scopes';
import { useSession } from './session';

/** isLinkable says whether a text is the path of one resource below the root. Anything else would fail a whole batch. */
export const isLinkable = (uri: string) => /^(?:\/(?!\.\.?(?:\/|$))[^/*\p{Cc}]+)+\/?$/u.test(uri);

/** describe omits the resources that the caller cannot read. An older node describes none. */
export async function describe(api: Api, project: string, uris: string[], signal?: AbortSignal) {
  const asked = { project_name: project, resource_uris: uris };
  const path = '/access-service/v1/resource-descriptions';
  try {
    return (await api.ask<{ resources: ResourceDescription[] }>(path, asked, signal)).resources;
  } catch (problem) {
    if (!isTooOld(problem)) throw problem;
    return [];
  }
}

export function useResource(uri: string) {
  const { api, project } = useSession();
  return useRead(`resource ${uri}`, async (signal) =>
    isLinkable(uri) ? (await describe(api, project, [uri], signal))[0] : undefined,
  );
}

/** linksOf lists the stored links of a resource. */
export function linksOf(api: Api, project: string, uri: string, values: Values): ReadPage<ResourceLink> {
  if (!isLinkable(uri)) return async () => ({ items: [], next: '' });
  const asked = { project_name: project, resource_uri: uri, ...values };
  const read = unlessDenied(listOf<ResourceLink>(api, '/access-service/v1/links', 'links', asked));
  return (cursor, signal) => read(cursor, signal).catch((problem) => noneIf(isTooOld(problem), problem));
}

const batchSize = 100;

/** A NameLoader batches the lookups of one render, and sends one batch at a time so that a long list does not delay other requests. */
class NameLoader {
  private readonly pending = new Map<string, Promise<ResourceDescription[]>>();
  private batch: string[] = [];
  private last: Promise<ResourceDescription[]> = Promise.resolve([]);

  constructor(
    private readonly api: Api,
    private readonly project: string,
    readonly changes: number,
  ) {}

  async load(uri: string): Promise<string> {
    if (!this.pending.has(uri)) {
      if (this.batch.length % batchSize === 0) {
        const batch: string[] = (this.batch = []);
        this.last = this.last.then(() => this.send(batch));
      }
      this.batch.push(uri);
      this.pending.set(uri, this.last);
    }
    return (await this.pending.get(uri)!).find((one) => one.resource_uri === uri)?.display_name ?? '';
  }

  private async send(batch: string[]) {
    if (batch === this.batch) this.batch = [];
    // A list is usable without display names.
    const described = await describe(this.api, this.project, batch).catch(() => []);
    batch.forEach((uri) => this.pending.delete(uri));
    return described;
  }
}

/** useDisplayName returns the display name of a resource, or nothing. Without a project, it is in the current one. */
export function useDisplayName(uri: string, projectName?: string): string {
  const { api, changes, kept, project: current } = useSession();
  const project = projectName || current;
  const key = `${project} ${uri}`;
  const [named, setNamed] = useState<{ key: string; name: string }>();
  useEffect(() => {
    if (project === 'remit' || !isLinkable(uri)) return;
    let loader = kept.get(`names in ${project}`) as NameLoader | undefined;
    if (loader?.changes !== changes) kept.set(`names in ${project}`, (loader = new NameLoader(api, project, changes)));
    let isCurrent = true;
    void loader.load(uri).then((name) => isCurrent && setNamed(name ? { key, name } : undefined));
    return () => void (isCurrent = false);
  }, [key, changes]);
  return named?.key === key ? named.name : '';
}
