// Times sequential checks beside bare requests, for `make measure MEASURE="-only sdks"`.
// Arguments: rounds, calls per round, principal, permission, resource.
// For each round, it prints the median latency and the mean CPU time, in seconds.
import http from 'node:http';

import { Remit } from '@remit-io/client';

const [rounds, count, principal = '', permission = '', resource = ''] = process.argv.slice(2);
const calls = Number(count);
const url = new URL('/permissions-service/v1/permissions/check', process.env.REMIT_URL);
const headers = {
  authorization: `Bearer ${process.env.REMIT_KEY}`,
  'content-type': 'application/json',
  'remit-bounded-staleness': 'true',
};
const fields = {
  project_name: process.env.REMIT_PROJECT,
  principal_id: principal,
  permissions: [permission],
  resource_uris: [resource],
};
const agent = new http.Agent({ keepAlive: true });
const options = { agent, hostname: url.hostname, port: url.port, path: url.pathname, method: 'POST', headers };
const remit = new Remit();

function passed(message: unknown): boolean {
  return typeof message === 'object' && message !== null && 'passed' in message && message.passed === true;
}

function bare(): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const request = http.request(options, (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('end', () => resolve(passed(JSON.parse(Buffer.concat(chunks).toString()))));
    });
    request.on('error', reject).end(JSON.stringify(fields));
  });
}

async function withFetch(): Promise<boolean> {
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(fields) });
  return passed(await response.json());
}

const compared = Object.entries({ 'node:http': bare, Remit: () => remit.check(principal, permission, resource) });
for (let round = 0; round < Number(rounds); round++) {
  // The two take turns at following fetch, whose garbage slows down what comes next.
  for (const [name, check] of [...(round % 2 ? compared.toReversed() : compared), ['fetch', withFetch] as const]) {
    const latencies = new Float64Array(calls);
    const cpu = process.cpuUsage();
    for (let i = 0; i < calls; i++) {
      const began = performance.now();
      if (!(await check())) throw new Error(`${name}: the check was denied`);
      latencies[i] = (performance.now() - began) / 1e3;
    }
    const { user, system } = process.cpuUsage(cpu);
    console.log(JSON.stringify({ name, wall: latencies.toSorted()[calls >> 1], cpu: (user + system) / 1e6 / calls }));
  }
}
