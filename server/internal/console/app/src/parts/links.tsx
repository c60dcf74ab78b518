// Access that comes through links: their limits, the chain that leads to a grant, and the notice that grants are redacted.
import { hasLimits } from '../links';
import type { ResourceLink, Source } from '../messages';
import { count } from '../words';
import { Expires, Listed, NamedResource, PermissionName, Resource, RoleName, Until } from './names';

/** isLinked says whether a grant applies through links. Then its path says nothing about where it applies. */
export const isLinked = (source: Pick<Source, 'links'>) => !!source.links?.length;

/** isLimited says whether a grant applies through a link with a pass or a role. */
export const isLimited = (source: Pick<Source, 'links'>) => !!source.links?.some(hasLimits);

/** The history has no name for a limit that belongs to another tenant. */
const limitsOf = ({ holders_of: pass, up_to: role }: ResourceLink) => [
  ...(pass != null ? [['for holders of ', pass ? <PermissionName name={pass} /> : 'a hidden permission']] : []),
  ...(role != null ? [['up to ', role ? <RoleName name={role} /> : 'a hidden role']] : []),
];

/** Limits follows the ends of a link in a sentence, with its limits and its expiry. It is empty for a plain link. */
export function Limits({ link }: { link: ResourceLink }) {
  const parts = [...limitsOf(link), ...(link.until ? [<Until at={link.until} />] : [])];
  return parts.length === 0 ? null : (
    <>
      {' ('}
      <Listed>{parts}</Listed>)
    </>
  );
}

/** LimitTags is the same for lists. */
export const LimitTags = ({ link }: { link: ResourceLink }) => (
  <span class="link-limits">
    {limitsOf(link).map((limit) => (
      <span class="tag">{limit}</span>
    ))}
    <Expires at={link.until} />
  </span>
);

export const Ineffective = () => (
  <p class="warning">This resource is closed, so its links to parents have no effect until you restore inheritance.</p>
);

/** Edge shows one link. It is empty if the caller can read neither end. */
export const Edge = ({ link }: { link: ResourceLink }) =>
  link.resource_uri ? (
    <>
      <Resource uri={link.resource_uri} /> → <NamedResource uri={link.parent_uri} />
      <Limits link={link} />
    </>
  ) : (
    <>(redacted)</>
  );

/** Chain shows the link that lets a grant in, and the rest of the chain on demand. */
export function Chain({ source }: { source: Pick<Source, 'links' | 'more_links'> }) {
  const [first, ...rest] = source.links ?? [];
  if (!first) return null;
  return (
    <div class="chain">
      via link <Edge link={first} />
      {rest.length > 0 && (
        <details>
          <summary>
            {source.more_links && 'over '}
            {count(rest.length, 'more link')}
            {rest.some(hasLimits) && ', with limits'}
          </summary>
          <ol>
            {rest.map((link) => (
              <li>
                <Edge link={link} />
              </li>
            ))}
          </ol>
        </details>
      )}
    </div>
  );
}

/** Redacted says that grants are omitted. Its text is what follows from that. */
export const Redacted = ({ children = 'Other principals may have access.' }: { children?: string }) => (
  <p class="banner warn">Grants on linked resources that you cannot read are redacted. {children}</p>
);
