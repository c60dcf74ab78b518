// How current the page is, and the button that reads it again.
import { RefreshCw } from 'lucide';
import type { ComponentChildren } from 'preact';
import { readAgain, useFreshness } from '../queries';
import { useSession } from '../session';
import { Button } from './buttons';

const clockTime = (at: number) => `${new Date(at).toISOString().slice(11, 19)} UTC`;

interface FreshnessProps {
  onRefresh?: () => void;
  /** Advice for when the node does not respond. */
  children?: ComponentChildren;
}

/** Freshness stands above every view. */
export function Freshness({ onRefresh, children }: FreshnessProps) {
  const { api, isReached } = useSession();
  const { state, readAt } = useFreshness();
  const isOld = !isReached || state === 'failed';
  const refresh = () => {
    readAgain({ predicate: (query) => !!query.meta?.once });
    api.renew();
    onRefresh?.();
  };
  let words = readAt ? `Updated ${clockTime(readAt)}` : '';
  if (state === 'reading') words = 'Updating…';
  if (isOld) words = 'Not up to date';
  return (
    <>
      <div class="freshness">
        <span>{words}</span>
        <Button label="Refresh" icon={RefreshCw} class="quiet" onClick={refresh} />
      </div>
      {isOld && (
        <p class="banner bad outdated" role="alert">
          {isReached ? (
            'Part of this page could not be read, so it may be out of date or incomplete. Choose Refresh to try again.'
          ) : (
            <>
              This node is not responding, so the data shown may be out of date. Retrying automatically.
              {children}
            </>
          )}
        </p>
      )}
    </>
  );
}
