// The console on a node that cannot serve reads. It still lists the members, which is what an operator needs then.
import { useMemo } from 'preact/hooks';
import type { Outage } from './caller';
import type { Identity } from './messages';
import { FormError, useSubmit } from './parts/form';
import { Freshness } from './parts/freshness';
import { Warning } from './parts/states';
import { SessionContext, type Session } from './session';
import { SignOut } from './signin';
import { ClusterView } from './views/cluster';

interface OutageProps {
  outage: Outage;
  isReached: boolean;
  signOut: () => Promise<void>;
}

export function OutageView({ outage, isReached, signOut }: OutageProps) {
  const { submit, isRunning, error } = useSubmit(outage.retry);
  const session: Session = useMemo(
    () => ({
      api: outage.api,
      me: { operator: true } as Identity, // all that is known of the key, and all that the view reads
      project: '',
      projects: [],
      tenants: [],
      changes: 0,
      can: () => false,
      announce: () => undefined,
      warn: () => undefined,
      showSecret: () => undefined,
      kept: new Map(),
      isReached,
    }),
    [outage.api, isReached],
  );
  return (
    <SessionContext.Provider value={session}>
      <main class="sign-in wide">
        <Freshness />
        <ClusterView />
        <Warning>{`The other pages are unavailable: ${outage.reason}`}</Warning>
        <form onSubmit={submit}>
          <FormError error={error} />
          <div class="buttons">
            <button type="submit" class="primary" disabled={isRunning}>
              Try again
            </button>
            <SignOut signOut={signOut} />
          </div>
        </form>
      </main>
    </SessionContext.Provider>
  );
}
