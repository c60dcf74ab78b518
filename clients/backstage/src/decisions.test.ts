import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BackstageCredentials } from '@backstage/backend-plugin-api';
import { AuthorizeResult, createPermission } from '@backstage/plugin-permission-common';
import { Decisions } from './decisions';
import { StaleMappingError, type Principal } from './remit';
import { Resources } from './resources';

const type = '/backstage/catalog-entity';
const read = createPermission({ name: 'catalog.entity.read', attributes: {}, resourceType: 'catalog-entity' });
const create = createPermission({ name: 'catalog.entity.create', attributes: {} });
const ann = {
  userEntityRef: 'user:default/Ann',
  ownershipEntityRefs: ['user:default/ann', 'group:default/Team-A'],
};
const allow = { result: AuthorizeResult.ALLOW };
const deny = { result: AuthorizeResult.DENY };

/** Returns decisions about what is granted on some resources, and what they log. */
function decisionsWith(
  held: string[] | Error,
  { rules = ['HAS_REMIT_GRANT'], ownRules = [] as any[], closed = [] as string[] } = {},
) {
  const log: string[] = [];
  const asked: Principal[] = [];
  const answer = async (principal: Principal) => {
    asked.push(principal);
    if (held instanceof Error) throw held;
    return held;
  };
  const decisions = new Decisions({
    remit: {
      resources: async principal => ({ resources: await answer(principal), closed }),
      check: async (principal, _, resource) => (await answer(principal)).includes(resource),
    },
    plugins: {
      pluginWithRule: async (_, rule) => (rules.includes(rule) ? 'catalog' : undefined),
      applyRule: async (_, refs) => refs.map(ref => ref === 'component:default/web'),
    },
    resources: new Resources(),
    ownRules,
    logger: { error: message => log.push(message) },
  });
  return { decisions, log, asked };
}

test('a stale mapping fails the request, and is no denial', async () => {
  const { decisions, log } = decisionsWith(new StaleMappingError('no relay has made progress'));
  const unavailable = { name: 'ServiceUnavailableError' };
  await assert.rejects(decisions.decide(create, ann), unavailable);
  await assert.rejects(decisions.decide(read, ann), unavailable);
  const refs = ['invalid', 'component:default/web'];
  await assert.rejects(decisions.decideResources(read, refs, ann, {} as BackstageCredentials), unavailable);
  assert.deepEqual(log, ['Failed catalog.entity.create, since it cannot be decided: no relay has made progress']);
});

test('a basic permission is checked on all of Backstage', async () => {
  const { decisions, asked } = decisionsWith(['/backstage']);
  assert.deepEqual(await decisions.decide(create, ann), allow);
  assert.deepEqual(asked, [{ id: 'user:default/ann', groups: ['group:default/team-a'] }]);
  assert.deepEqual(await decisionsWith([type]).decisions.decide(create, ann), deny);
  assert.deepEqual(await decisions.decide(create, undefined), deny);
});

test('a resource permission is allowed, denied or has one condition', async () => {
  assert.deepEqual(await decisionsWith([type]).decisions.decide(read, ann), allow);
  assert.deepEqual(await decisionsWith([]).decisions.decide(read, ann), deny);
  const held = [`${type}/api`, `${type}/component/default/web`, `${type}/component/default/db`];
  assert.deepEqual(await decisionsWith(held).decisions.decide(read, ann), {
    result: AuthorizeResult.CONDITIONAL,
    pluginId: 'catalog',
    resourceType: 'catalog-entity',
    conditions: {
      rule: 'HAS_REMIT_GRANT',
      resourceType: 'catalog-entity',
      params: { '': ['api'], 'component/default': ['web', 'db'] },
    },
  });
});

test('a plugin without the rule gets an answer for the whole type', async () => {
  assert.deepEqual(await decisionsWith([type], { rules: [] }).decisions.decide(read, ann), allow);
  assert.deepEqual(await decisionsWith([`${type}/api`], { rules: [] }).decisions.decide(read, ann), deny);
});

test('closed resources are left out, and what is granted in them is not', async () => {
  const closed = [`${type}/component/hr`, `${type}/component/hr/payroll`];
  const held = [type, `${type}/component/hr`, `${type}/api/hr/payroll`];
  const decision: any = await decisionsWith(held, { closed }).decisions.decide(read, ann);
  const on = (params: object) => ({ rule: 'HAS_REMIT_GRANT', resourceType: 'catalog-entity', params });
  assert.deepEqual(decision.conditions, {
    anyOf: [
      { allOf: [on({ '': ['*'], 'api/hr': ['payroll'] }), { not: on({ component: ['hr'] }) }] },
      { allOf: [on({ component: ['hr'] }), { not: on({ 'component/hr': ['payroll'] }) }] },
    ],
  });
});

test('a plugin without the rule shows nothing if something is closed', async () => {
  const { decisions, log } = decisionsWith([type], { rules: [], closed: [`${type}/api/hr`] });
  assert.deepEqual(await decisions.decide(read, ann), deny);
  assert.match(log[0], /without the rule HAS_REMIT_GRANT would also show what is closed: .*\/api\/hr/);
});

test('a rule of the plugin can decide in place of remit', async () => {
  const ownRules = [{ permission: read.name, rule: 'IS_ENTITY_OWNER', ownershipRefs: 'claims' }];
  const { decisions } = decisionsWith([type], { rules: ['IS_ENTITY_OWNER'], ownRules });
  const decision: any = await decisions.decide(read, ann);
  assert.deepEqual(decision.conditions.params, { claims: ann.ownershipEntityRefs });
  const refs = ['component:default/web', 'component:default/db'];
  const results = await decisions.decideResources(read, refs, ann, {} as BackstageCredentials);
  assert.deepEqual(results, [AuthorizeResult.ALLOW, AuthorizeResult.DENY]);

  const unknown = decisionsWith([type], { rules: [], ownRules });
  assert.deepEqual(await unknown.decisions.decide(read, ann), deny);
  assert.match(unknown.log[0], /no plugin has the rule IS_ENTITY_OWNER for catalog-entity/);
});

test('a condition that is too long is denied, and the log says what to grant', async () => {
  const cases = {
    'too many names': Array.from({ length: 10_000 }, (_, i) => `${type}/component/default/service-${i}`),
    'too many parents': Array.from({ length: 201 }, (_, i) => `${type}/component/n${i}/web`),
  };
  for (const [name, held] of Object.entries(cases)) {
    const { decisions, log } = decisionsWith(held);
    assert.deepEqual(await decisions.decide(read, ann), deny, name);
    assert.match(log[0], /Grant it on what is above them instead, such as \/backstage\/catalog-entity\/component\//);
  }
});

test('the advice names what most grants are below', async () => {
  const names = Array.from({ length: 10_000 }, (_, i) => `${type}/component/default/service-${i}`);
  const { decisions, log } = decisionsWith([`${type}/api`, ...names]);
  assert.deepEqual(await decisions.decide(read, ann), deny);
  assert.match(log[0], /such as \/backstage\/catalog-entity\/component\/default, /);
});

test('without an answer everything is denied, with one line in the log', async () => {
  const { decisions, log } = decisionsWith(new Error('remit gave no answer'));
  assert.deepEqual(await decisions.decide(create, ann), deny);
  assert.deepEqual(await decisions.decide(read, ann), deny);
  const results = await decisions.decideResources(read, ['component:web', 'web'], ann, {} as BackstageCredentials);
  assert.deepEqual(results, [AuthorizeResult.DENY, AuthorizeResult.DENY]);
  assert.equal(log.filter(line => line.includes('remit gave no answer')).length, 1);
});
