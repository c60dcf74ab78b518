// Choosing a tenant by its path or display name.
import { useEffect, useState } from 'preact/hooks';
import { useDisplayName } from '../display';
import { useDebounced, useRead } from '../reading';
import { useAddress, useSession } from '../session';
import { findTenants, useTenant } from '../tenants';
import { TextField } from './fields';

/** TenantField puts a tenant into the address, once its text can mean only one. */
export function TenantField() {
  const { api, project } = useSession();
  const { set } = useAddress();
  const tenant = useTenant();
  const name = useDisplayName('resource', tenant ?? '');
  const [typed, setTyped] = useState<string>();
  const text = useDebounced(typed);
  const { data: found, error } = useRead(
    `tenants ${JSON.stringify(text)}`,
    async (signal) => (text === undefined ? undefined : findTenants(api, project, text, signal)),
    { once: true },
  );
  const chosen = found?.isUnique ? found.all[0]!.resource_uri : undefined;
  useEffect(() => void (found && set({ tenant: chosen })), [found]);
  useEffect(() => void (tenant !== chosen && setTyped(undefined)), [tenant]); // as after a search
  const paths = found?.all.map((one) => one.resource_uri).join(', ');
  const problem = paths ? `Several tenants match this name. Enter a path: ${paths}` : 'Found no tenant with this name.';
  const value = typed ?? (name || tenant || '');
  return (
    <TextField
      label="Tenant"
      class="tenant"
      placeholder="Name or path"
      value={value}
      onInput={setTyped}
      note={value === tenant ? name : tenant}
      error={error?.message ?? (found && typed?.trim() && typed === text && !chosen ? problem : undefined)}
    />
  );
}
