// Real nodes for the tests: processes of bin/remit, which end with the tests.
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export const remit = join(import.meta.dirname, '../../../../../bin/remit');

export const rootKey = 'remit-console-test-root-key-0123456789';

async function freePorts(count: number): Promise<number[]> {
  const servers = await Promise.all(
    Array.from(
      { length: count },
      () =>
        new Promise<ReturnType<typeof createServer>>((resolve) => {
          const server = createServer().listen(0, '127.0.0.1', () => resolve(server));
        }),
    ),
  );
  const ports = servers.map((server) => (server.address() as { port: number }).port);
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  return ports;
}

export class Node {
  private process?: ChildProcess;
  output = '';

  constructor(
    readonly url: string,
    readonly grpc: string,
    private readonly stateDirectory: string,
    private readonly args: string[],
  ) {}

  /** start returns when the probe succeeds. */
  async start(probe = '/readyz') {
    const env = { PATH: process.env.PATH, REMIT_ROOT_KEY: rootKey, XDG_STATE_HOME: this.stateDirectory };
    this.process = spawn(remit, ['serve', ...this.args], { env });
    this.process.stderr!.on('data', (text) => (this.output += text));
    for (let tries = 0; ; tries++) {
      const isReady = await fetch(this.url + probe).then(
        (answer) => answer.ok,
        () => false,
      );
      if (isReady) return;
      if (this.process.exitCode !== null || tries > 300) throw new Error(`the node is not ready:\n${this.output}`);
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }

  /** freeze stops the process. Its sockets stay open, so requests hang instead of failing. */
  freeze() {
    this.process!.kill('SIGSTOP');
  }

  thaw() {
    this.process!.kill('SIGCONT');
  }

  async kill() {
    const child = this.process;
    if (!child || child.exitCode !== null || child.signalCode !== null) return;
    const ended = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGKILL');
    await ended;
  }

  /** call calls the API with the root key, or another. */
  async call<T = Record<string, any>>(method: string, path: string, values: object = {}, key = rootKey): Promise<T> {
    const hasBody = method === 'POST' || method === 'PUT';
    const query = hasBody ? '' : `?${new URLSearchParams(values as Record<string, string>)}`;
    const answer = await fetch(this.url + path + query, {
      method,
      headers: { Authorization: `Bearer ${key}`, ...(hasBody && { 'Content-Type': 'application/json' }) },
      ...(hasBody && { body: JSON.stringify(values) }),
    });
    const text = await answer.text();
    if (!answer.ok) throw new Error(`${method} ${path}: ${text}`);
    return JSON.parse(text) as T;
  }
}

/** startNodes starts a cluster, and returns its nodes with a way to end them. */
export async function startNodes(
  count: number,
  flags: string[] = [],
): Promise<{ nodes: Node[]; end: () => Promise<void> }> {
  const folder = await mkdtemp(join(tmpdir(), 'remit-console-'));
  const ports = await freePorts(count * 4);
  const gossip = Array.from({ length: count }, (_, i) => `127.0.0.1:${ports[i * 4 + 3]}`);
  const nodes = gossip.map((gossipAddress, i) => {
    const [http, grpc, raft] = ports.slice(i * 4) as [number, number, number];
    return new Node(`http://127.0.0.1:${http}`, `127.0.0.1:${grpc}`, folder, [
      '--data-dir',
      join(folder, String(i)),
      '--node-name',
      `node${i + 1}`,
      '--bootstrap-expect',
      String(count),
      '--no-rate-limits',
      '--http-addr',
      `127.0.0.1:${http}`,
      '--grpc-addr',
      `127.0.0.1:${grpc}`,
      '--raft-addr',
      `127.0.0.1:${raft}`,
      '--gossip-addr',
      gossipAddress,
      '--metrics-addr',
      '',
      ...flags,
      ...(count > 1 ? ['--join', gossip.join(',')] : []),
    ]);
  });
  const end = async () => {
    await Promise.all(nodes.map((node) => node.kill()));
    await rm(folder, { recursive: true, force: true });
  };
  try {
    await Promise.all(nodes.map((node) => node.start()));
  } catch (error) {
    await end();
    // Another process can take a port between its choice and the node's start.
    if (String(error).includes('address already in use')) return startNodes(count, flags);
    throw error;
  }
  return { nodes, end };
}

export const project = 'production';

/** sample stores a small company: permissions, roles, a group and grants. */
export async function sample(node: Node) {
  const permissions = '/permissions-service/v1/permissions';
  for (const [name, sensitive] of [
    ['document.read', false],
    ['document.write', false],
    ['payroll.read', true],
  ] as const) {
    await node.call('POST', permissions, { project_name: project, name, sensitive });
  }
  await node.call('POST', '/permissions-service/v1/roles', {
    project_name: project,
    name: 'editor_of_documents',
    permissions: ['document.read', 'document.write'],
  });
  await node.call('POST', '/permissions-service/v1/roles', {
    project_name: project,
    name: 'accountant',
    permissions: ['payroll.read'],
  });
  await node.call('POST', '/access-service/v1/groups', {
    project_name: project,
    name: 'group:finance',
    description: 'Finance department',
  });
  await node.call('POST', '/access-service/v1/groups/group:finance/members', {
    project_name: project,
    members: ['dora', 'emil'],
  });
  const grant = (user: string, uri: string, roles: string[], reason = '') =>
    node.call('POST', `${permissions}/assign`, {
      project_name: project,
      user_id: user,
      resource_uri: uri,
      roles,
      reason,
    });
  await grant('group:finance', '/payroll', ['accountant'], 'set up finance');
  await grant('alice', '/project/456', ['editor_of_documents']);
  await grant('frank', '/payroll', ['accountant'], 'covers for dora');
}
