import { coreServices, type BackstageCredentials, type BackstageUserInfo } from '@backstage/backend-plugin-api';
import type { Config } from '@backstage/config';
import { ServiceUnavailableError } from '@backstage/errors';
import {
  AuthorizeResult,
  isResourcePermission,
  type ConditionalPolicyDecision,
  type Permission,
  type PermissionRuleParams,
  type PolicyDecision,
  type ResourcePermission,
} from '@backstage/plugin-permission-common';
import { conditionFor } from './condition';
import { InstalledPlugins } from './installed';
import { RemitClient, StaleMappingError, type Principal } from './remit';
import { lowerCase, Resources } from './resources';
import { ruleName } from './rule';

export type Definitive = AuthorizeResult.ALLOW | AuthorizeResult.DENY;

/** A rule of a plugin that decides a permission in place of remit. */
interface OwnRule {
  permission: string;
  rule: string;
  ownershipRefs?: string;
  params?: PermissionRuleParams;
}

/** The services that decisions need. */
export const decisionServices = {
  auth: coreServices.auth,
  config: coreServices.rootConfig,
  discovery: coreServices.discovery,
  logger: coreServices.logger,
  rootLifecycle: coreServices.rootLifecycle,
  rootSystemMetadata: coreServices.rootSystemMetadata,
};

type Services = { [name in keyof typeof decisionServices]: (typeof decisionServices)[name]['T'] };

/** Decides with remit. A stale mapping fails the request. After any other error, it denies. The log says why. */
export class Decisions {
  private readonly logged = new WeakSet<object>();

  constructor(
    private readonly parts: {
      remit: Pick<RemitClient, 'check' | 'resources'>;
      plugins: Pick<InstalledPlugins, 'pluginWithRule' | 'applyRule'>;
      resources: Resources;
      ownRules: OwnRule[];
      logger: Pick<Services['logger'], 'error'>;
    },
  ) {}

  /** Reads the configuration, and creates the permissions of all plugins in remit once Backstage has started. */
  static create(services: Services): Decisions {
    const config: Config = services.config.getConfig('permission.remit');
    const remit = RemitClient.fromConfig(config);
    const plugins = new InstalledPlugins(services);
    services.rootLifecycle.addStartupHook(() => void plugins.createPermissions(remit));
    return new Decisions({
      remit,
      plugins,
      resources: Resources.fromConfig(config),
      ownRules: config.getOptional<OwnRule[]>('rules') ?? [],
      logger: services.logger,
    });
  }

  /** Decides about a permission without a resource. The answer can be a condition that the resource has to meet. */
  async decide(permission: Permission, user?: BackstageUserInfo): Promise<PolicyDecision> {
    if (!user) return { result: AuthorizeResult.DENY };
    try {
      return isResourcePermission(permission)
        ? await this.decideType(permission, user)
        : await this.check(permission, user, this.parts.resources.root);
    } catch (error) {
      return this.denied(permission, error);
    }
  }

  /** Decides about each of some resources. */
  async decideResources(
    permission: ResourcePermission,
    refs: string[],
    user: BackstageUserInfo,
    credentials: BackstageCredentials,
  ): Promise<Definitive[]> {
    try {
      const own = await this.ownRule(permission, user);
      if (own) return (await this.parts.plugins.applyRule(own, refs, credentials)).map(definitive);
    } catch (error) {
      return refs.map(() => this.denied(permission, error).result);
    }
    const failures: unknown[] = [];
    const decide = async (ref: string) => {
      try {
        const resource = this.parts.resources.ofRef(permission.resourceType, ref);
        return (await this.check(permission, user, resource)).result;
      } catch (error) {
        failures.push(error);
        return AuthorizeResult.DENY;
      }
    };
    const results = await Promise.all(refs.map(decide));
    const failure = failures.find(error => error instanceof StaleMappingError) ?? failures[0];
    if (failures.length > 0) this.denied(permission, failure); // one line is enough
    return results;
  }

  /** Returns the condition for a permission that a rule of a plugin decides in place of remit. */
  private async ownRule(
    permission: ResourcePermission,
    user: BackstageUserInfo,
  ): Promise<ConditionalPolicyDecision | undefined> {
    const own = this.parts.ownRules.find(rule => rule.permission === permission.name);
    if (!own) return undefined;
    const pluginId = await this.parts.plugins.pluginWithRule(permission.resourceType, own.rule);
    if (!pluginId) throw new Error(`no plugin has the rule ${own.rule} for ${permission.resourceType}`);
    const refs = own.ownershipRefs ? { [own.ownershipRefs]: user.ownershipEntityRefs } : {};
    const { resourceType } = permission;
    return conditional(permission, pluginId, { rule: own.rule, resourceType, params: { ...own.params, ...refs } });
  }

  /** Denies or fails, and logs why. An error that many decisions share is logged once. */
  private denied(permission: Permission, error: unknown): { result: AuthorizeResult.DENY } {
    const isStale = error instanceof StaleMappingError;
    if (!this.logged.has(error as object)) {
      this.logged.add(error as object);
      const outcome = `${isStale ? 'Failed' : 'Denied'} ${permission.name}`;
      this.parts.logger.error(`${outcome}, since it cannot be decided: ${(error as Error).message}`);
    }
    if (isStale) throw new ServiceUnavailableError('Permissions cannot be checked at the moment');
    return { result: AuthorizeResult.DENY };
  }

  private async decideType(permission: ResourcePermission, user: BackstageUserInfo): Promise<PolicyDecision> {
    const own = await this.ownRule(permission, user);
    if (own) return own;
    const type = this.parts.resources.ofType(permission.resourceType);
    const pluginId = await this.parts.plugins.pluginWithRule(permission.resourceType, ruleName);
    if (!pluginId) {
      const decision = await this.check(permission, user, type);
      if (decision.result === AuthorizeResult.DENY) return decision;
    }
    const held = await this.parts.remit.resources(principalOf(user), permission.name, type);
    if (held.resources.includes(type) && held.closed.length === 0) return { result: AuthorizeResult.ALLOW };
    if (held.resources.length === 0) return { result: AuthorizeResult.DENY };
    if (pluginId) return conditional(permission, pluginId, conditionFor(user.userEntityRef, held, permission, type));
    throw new Error(`a plugin without the rule ${ruleName} would also show what is closed: ${held.closed[0]}`);
  }

  private async check(permission: Permission, user: BackstageUserInfo, resource: string) {
    return { result: definitive(await this.parts.remit.check(principalOf(user), permission.name, resource)) };
  }
}

function definitive(allowed: boolean): Definitive {
  return allowed ? AuthorizeResult.ALLOW : AuthorizeResult.DENY;
}

function principalOf(user: BackstageUserInfo): Principal {
  const groups = user.ownershipEntityRefs.map(lowerCase).filter(ref => ref.startsWith('group:'));
  return { id: lowerCase(user.userEntityRef), groups };
}

function conditional(
  { resourceType }: ResourcePermission,
  pluginId: string,
  conditions: ConditionalPolicyDecision['conditions'],
): ConditionalPolicyDecision {
  return { result: AuthorizeResult.CONDITIONAL, pluginId, resourceType, conditions };
}
