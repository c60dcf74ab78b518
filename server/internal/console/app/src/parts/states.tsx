// What a view shows instead of data: that it is loading, empty, failed or not for this key.
import { CircleAlert, Inbox, Lock, type IconNode } from 'lucide';
import type { ComponentChildren } from 'preact';
import { Problem, Unreachable, isNotFound } from '../api';
import type { Pages, Reading } from '../reading';
import { useSession } from '../session';
import { Button } from './buttons';
import { Icon } from './icon';
import { Among } from './names';

interface EmptyProps {
  title: ComponentChildren;
  icon?: IconNode;
  children?: ComponentChildren;
}

export function Empty({ title, icon = Inbox, children }: EmptyProps) {
  return (
    <div class="state">
      <Icon of={icon} />
      <p class="state-title">{title}</p>
      {children && <div>{children}</div>}
    </div>
  );
}

export function Loading() {
  const { isReached } = useSession();
  if (!isReached) return <Failure error={new Unreachable()} />;
  return (
    <div class="loading" role="status">
      <span class="hidden">Loading</span>
      <i />
      <i />
      <i />
    </div>
  );
}

/** Warning is a warning that screen readers announce when it appears. */
export const Warning = ({ children }: { children: ComponentChildren }) => (
  <p class="warning" role="status">
    {children}
  </p>
);

export function Failure({ error, reload }: { error: Error; reload?: () => void }) {
  const { me, tenants, can } = useSession();
  // To ask for the admin permission would not help a tenant, which has it for its own resources.
  if (
    error instanceof Problem &&
    error.reason === 'PERMISSION_MISSING' &&
    tenants.length > 0 &&
    can(error.metadata.permission ?? '')
  )
    return (
      <Empty title="Permission denied" icon={Lock}>
        <p>This is outside of the resources that your admin permissions cover.</p>
      </Empty>
    );
  if (error instanceof Problem && error.status === 403)
    return (
      <Empty title="Permission denied" icon={Lock}>
        {error.reason === 'PERMISSION_MISSING' ? (
          <p>
            {me.person ? 'You need' : 'Your API key needs'} the admin permission{' '}
            <code>{error.metadata.permission}</code>. Ask an owner of your organisation to grant it.
          </p>
        ) : (
          <p>{error.message}</p>
        )}
      </Empty>
    );
  if (error instanceof Problem && error.reason === 'TYPE_MISMATCH')
    return (
      <Empty title="Rejected: this does not fit the resource types" icon={CircleAlert}>
        <p>{error.message}</p>
      </Empty>
    );
  if (isNotFound(error))
    return (
      <div role="alert">
        <Empty title="Not found" icon={CircleAlert}>
          <p>{error.message}</p>
          <p>It may have been deleted or renamed.</p>
        </Empty>
      </div>
    );
  return (
    <div class="state" role="alert">
      <Icon of={CircleAlert} />
      <p class="state-title">{error instanceof Unreachable ? 'Waiting for the node' : 'The request failed'}</p>
      <p>{error instanceof Unreachable ? 'Retrying automatically.' : error.message}</p>
      {reload && !(error instanceof Unreachable) && <Button label="Try again" onClick={reload} />}
    </div>
  );
}

/** Unread stands in for a section that would otherwise vanish. One that the caller may not see does vanish. */
export function Unread({ what, error }: { what: string; error?: Error }) {
  if (!error || (error instanceof Problem && error.status === 403)) return null;
  return (
    <Warning>
      Could not read {what}: {error.message}
    </Warning>
  );
}

/** Shown shows data as soon as it is there. */
export function Shown<T>({ reading, children }: { reading: Reading<T>; children: (data: T) => ComponentChildren }) {
  if (reading.data !== undefined) {
    const isOld = reading.error && !(reading.error instanceof Unreachable); // the frame says that the node does not answer
    return (
      <>
        {isOld && <Warning>This data may be out of date: {reading.error?.message}</Warning>}
        {children(reading.data)}
      </>
    );
  }
  return reading.error ? <Failure error={reading.error} reload={reading.reload} /> : <Loading />;
}

/** ShowMore reads the next page, if there is one. */
export const ShowMore = ({ pages: { more, isReading }, class: name }: { pages: Pages<unknown>; class?: string }) =>
  more ? (
    <Button label={isReading ? 'Loading…' : 'Show more'} class={name} onClick={more} aria-busy={isReading} />
  ) : null;

/** Paged shows a list, and a button for what follows. */
export function Paged<T>({
  pages,
  empty,
  children,
}: {
  pages: Pages<T>;
  empty: ComponentChildren;
  children: (items: T[]) => ComponentChildren;
}) {
  return (
    <Shown reading={pages}>
      {(items) => (
        <>
          {items.length === 0 && !pages.more ? empty : <Among list={items}>{children(items)}</Among>}
          {pages.error && !(pages.error instanceof Unreachable) && (
            <Failure error={pages.error} reload={pages.reload} />
          )}
          <ShowMore pages={pages} class="more" />
        </>
      )}
    </Shown>
  );
}
