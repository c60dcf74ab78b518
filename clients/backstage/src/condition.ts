import type {
  PermissionCondition,
  PermissionCriteria,
  ResourcePermission,
} from '@backstage/plugin-permission-common';
import type { Held } from './remit';
import { groupPaths, ruleName } from './rule';

// Backstage refuses bodies of more than 100 kB, also those with conditions.
const maxBytes = 90_000;
// The catalog takes ever longer to build a query of more parts: about a second for this many.
const maxParents = 200;

/** Returns the condition for resources on which a user has a permission. All are on or below the one of their type. */
export function conditionFor(
  user: string,
  held: Held,
  { resourceType }: ResourcePermission,
  type: string,
): PermissionCriteria<PermissionCondition> {
  const layers = layersOf(held).map(({ resources, closed }) => [groupPaths(type, resources), groupPaths(type, closed)]);
  const parents = layers.flat().flatMap(paths => Object.entries(paths));
  if (Buffer.byteLength(JSON.stringify(layers)) > maxBytes || parents.length > maxParents) {
    const [parent] = parents.reduce((most, other) => (other[1].length > most[1].length ? other : most));
    const above = parent ? `${type}/${parent}` : type;
    const except = held.closed.length > 0 ? ` and not on ${held.closed.length} closed ones` : '';
    throw new Error(
      `${user} has it on ${held.resources.length} resources${except}, too many for a condition of Backstage. ` +
        `Grant it on what is above them instead, such as ${above}, if they may have all that is there`,
    );
  }
  const on = (params: Record<string, string[]>) => ({ rule: ruleName, resourceType, params });
  const [first, ...others] = layers.map(([granted, closed]) =>
    Object.keys(closed).length > 0 ? { allOf: [on(granted), { not: on(closed) }] } : on(granted),
  ) as PermissionCriteria<PermissionCondition>[];
  return others.length > 0 ? { anyOf: [first, ...others] } : first;
}

/**
 * Groups resources by how many closed ones they begin with. They do not count in the closed ones that begin with one
 * more. So each closed resource is named once, and what is granted in it still counts.
 */
function layersOf({ resources, closed }: Held): Held[] {
  const known = new Set(closed);
  const depthOf = (resource: string) => {
    let depth = 0;
    for (let end = resource.length; end > 0; end = resource.lastIndexOf('/', end - 1)) {
      if (known.has(resource.slice(0, end))) depth++;
    }
    return depth;
  };
  const layers: Held[] = [];
  const layerOf = (depth: number) => (layers[depth] ??= { resources: [], closed: [] });
  for (const resource of resources) layerOf(depthOf(resource)).resources.push(resource);
  for (const resource of known) layerOf(depthOf(resource) - 1).closed.push(resource);
  return layers.filter(layer => layer.resources.length > 0);
}
