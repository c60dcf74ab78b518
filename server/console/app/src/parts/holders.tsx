// A paged list of who has what where, with the notices about what it omits.
import type { ComponentChildren } from 'preact';
import { AccessTable, Unresolved, unresolvedOf, type AccessTableProps } from './access';
import { LeftOut, useHolders } from './closed';
import { Redacted } from './links';
import { Paged } from './states';

interface HoldersProps extends Omit<AccessTableProps, 'holders'> {
  list: ReturnType<typeof useHolders>;
  empty: ComponentChildren;
  /** Whether members stand in for their groups. */
  isExpanded?: boolean;
}

export function Holders({ list: { pages, closed, isRedacted }, empty, isExpanded, ...table }: HoldersProps) {
  const consequence = table.of === 'resources' ? 'The resources that inherit them are still listed.' : undefined;
  return (
    <>
      {isRedacted && <Redacted>{consequence}</Redacted>}
      <Paged pages={pages} empty={empty}>
        {(items) => (
          <>
            {isExpanded && <Unresolved groups={unresolvedOf(items)} />}
            <LeftOut {...closed} />
            <AccessTable holders={items} {...table} />
          </>
        )}
      </Paged>
    </>
  );
}
