import { hasReason, RemitError } from './errors.js';

/** The request fields, and the last segments of the paths, that each feature has added. */
const features = {
  scopes: [
    'create_scoped_role',
    'create_scoped_group',
    'remove_principal_from_resource',
    'scoped-roles',
    'scoped-groups',
  ],
  links: ['link_resource', 'unlink_resource', 'set_display_name', 'parents', 'resource-descriptions', 'links'],
  'list filters': ['list-filter'],
  'fixed columns': ['fixed_columns'],
  'principal names': ['set_principal_name', 'principal-descriptions'],
  requirements: ['update_permission_rules'],
  splits: ['split'],
  'resource stops': ['stop_on_resource', 'start_on_resource', 'remove_stops', 'resources/stop', 'resource-stops'],
  people: ['people'],
  'tenant history': ['tenant-events', 'tenant-events/next'],
};

/** Rethrows an error, or a clearer one if a node did not recognize a call or a field. */
export function explainOlderNode(error: unknown): never {
  const path = hasReason(error, 'UNKNOWN_PATH') ? error.metadata.path : undefined;
  const unknown = hasReason(error, 'INVALID_BODY') ? error.metadata.field : path;
  const [feature] =
    Object.entries(features).find(([, names]) => names.some((name) => `/${unknown}`.endsWith(`/${name}`))) ?? [];
  throw feature === undefined ? error : unsupported(feature, { cause: error });
}

export function unsupported(feature: string, options?: { cause: unknown }): RemitError {
  const message = `the node runs an older release that does not support ${feature}: upgrade every node`;
  return new RemitError(
    'UNIMPLEMENTED',
    `${feature.toUpperCase().replace(' ', '_')}_UNSUPPORTED`,
    message,
    {},
    options,
  );
}
