// A tenant is a path. The one in the address limits the search, the suggestions and the history.
import { useLocation } from 'preact-iso/router';
import type { Api } from './api';
import type { Found } from './messages';
import { isLinkable } from './resources';
import { canonical } from './scopes';

export const useTenant = (): string | undefined => useLocation().query.tenant || undefined;

/** The views that stay within a tenant when a link leads to them. */
export const keepsTenant = (view: string) => ['tenant', 'principal', 'check', 'history', 'resource'].includes(view);

export interface Tenant {
  resource_uri: string;
  display_name: string;
}

/** findTenants returns the tenant with a path, or those whose display name is the text, or else contains it. isUnique says that there can be no other. */
export async function findTenants(api: Api, project: string, text: string, signal: AbortSignal) {
  const search = canonical(text);
  if (!search || search.startsWith('/')) {
    const all: Tenant[] = isLinkable(search) ? [{ resource_uri: search, display_name: '' }] : [];
    return { all, isUnique: all.length === 1 };
  }
  const asked = { project_name: project, search, tenants_only: true, partial_names: true };
  const { named_resources: all = [], more } = await api.get<Found>('/access-service/v1/search', asked, signal);
  return { all, isUnique: all.length === 1 && !more };
}
