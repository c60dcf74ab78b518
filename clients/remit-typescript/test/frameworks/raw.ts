// The least that an application without the SDK must do to call a node. Benchmarks compare the SDK with it.
import http from 'node:http';

export type RawCall = <Response>(path: string, body: object, headers?: object) => Promise<Response>;

export function rawClient(url: string, key: string, project: string): RawCall {
  const { hostname, port } = new URL(url);
  const agent = new http.Agent({ keepAlive: true });
  const common = {
    authorization: `Bearer ${key}`,
    'content-type': 'application/json',
    'remit-bounded-staleness': 'true',
  };
  return async (path, body, headers) => {
    const text = await new Promise<string>((resolve, reject) => {
      const options = { agent, hostname, port, path, method: 'POST', headers: { ...common, ...headers } };
      const request = http.request(options, (response) => {
        const chunks: Buffer[] = [];
        response.on('data', (chunk: Buffer) => chunks.push(chunk));
        response.on('end', () => {
          const content = Buffer.concat(chunks).toString();
          if (response.statusCode === 200) resolve(content);
          else reject(new Error(content));
        });
      });
      request.on('error', reject).end(JSON.stringify({ project_name: project, ...body }));
    });
    return JSON.parse(text);
  };
}
