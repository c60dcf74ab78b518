// What "#platform" is in Node. fetch can neither choose between the addresses of a name, nor take a certificate authority.
import dns from 'node:dns/promises';
import { readFileSync, statSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { isIP } from 'node:net';
import path from 'node:path';
import tls from 'node:tls';

import { invalid } from './errors.js';
import { quote } from './text.js';
import type { Cancellation } from './time.js';
import { type HttpRequest, type HttpResponse, maxAnswerBytes, NotSent, tooLarge, type Transport } from './transport.js';

const decoder = new TextDecoder();
const certificateStart = '-----BEGIN CERTIFICATE-----';

// Firewalls forget idle connections without a word, and the next attempt on one would hang.
const idleMs = 30_000;

/** How long a TLS handshake may go on after its attempt has ended. */
const handshakeMs = 10_000;

export const defaultConcurrency = 64;

export function warn(message: string): void {
  process.emitWarning(message, 'RemitWarning');
}

export function platformTransport(ca: string | undefined): Transport {
  const options = { keepAlive: true, timeout: idleMs };
  const plain = new http.Agent(options);
  const secure = secureAgent(options, ca);
  return {
    async lookup(host) {
      const name = withoutBrackets(host);
      return isIP(name) ? [name] : (await dns.lookup(name, { all: true })).map(({ address }) => address);
    },
    send: (request, cancellation) =>
      exchange(request, request.url.protocol === 'https:' ? secure : plain, cancellation),
    close() {
      plain.destroy();
      secure.destroy();
    },
  };
}

function exchange(
  { url, address, method, headers, body, isBackground }: HttpRequest,
  agent: http.Agent,
  cancellation: Cancellation,
) {
  return new Promise<HttpResponse>((resolve, reject) => {
    const isSecure = url.protocol === 'https:';
    const name = withoutBrackets(url.hostname);
    const request = (isSecure ? https : http).request({
      agent,
      hostname: address ?? name,
      port: url.port === '' ? undefined : Number(url.port),
      path: url.pathname + url.search,
      servername: !isSecure || isIP(name) ? '' : name, // the certificate has to have the name, and not the address
      method,
      headers: { host: url.host, ...headers },
    });
    let isConnected = false;
    cancellation.cancel = () => {
      if (isConnected || !isSecure || !request.socket || 'remit-request-id' in headers) {
        request.destroy();
        return;
      }
      // On a busy CPU, every handshake of a burst can outlast its attempt. So a read goes on, and leaves its connection
      // to a later attempt. A write must not be sent after its caller has given up.
      request.socket.unref();
      const timer = setTimeout(() => request.destroy(), handshakeMs).unref();
      request.once('close', () => clearTimeout(timer));
    };
    request.on('socket', (socket) => {
      if (isBackground) socket.unref();
      if (socket.connecting) socket.once(isSecure ? 'secureConnect' : 'connect', () => (isConnected = true));
      else isConnected = true;
    });
    request.on('error', (error) => reject(isConnected ? error : new NotSent(error)));
    request.on('response', (response) => {
      const chunks: Buffer[] = [];
      let bytes = 0;
      response.on('data', (chunk: Buffer) => {
        bytes += chunk.length;
        if (bytes > maxAnswerBytes) reject(tooLarge());
        else chunks.push(chunk);
      });
      response.on('error', reject);
      response.on('end', () =>
        resolve({
          status: response.statusCode ?? 0,
          retryAfter: response.headers['retry-after'],
          body: decoder.decode(chunks.length === 1 ? chunks[0] : Buffer.concat(chunks)),
        }),
      );
    });
    request.end(body);
  });
}

function withoutBrackets(host: string): string {
  return host.startsWith('[') ? host.slice(1, -1) : host;
}

function secureAgent(options: https.AgentOptions, ca: string | undefined): https.Agent {
  if (ca === undefined) return new https.Agent(options);
  const file = ca.includes(certificateStart) ? undefined : path.resolve(ca); // the process may change its directory
  let trusted = file ? certificates(ca) : ca;
  // Node would create one for each connection, which can cost more than the handshake.
  let secureContext: tls.SecureContext | undefined;
  // A resumed TLS session is not verified again, so it would outlive the removal of its CA.
  const agent = new https.Agent({ ...options, ca: trusted, ...(file && { maxCachedSessions: 0 }) });
  const connect = agent.createConnection.bind(agent);
  agent.createConnection = (connection, callback) => {
    const current = (file && reread(file)) || trusted;
    if (!secureContext || current !== trusted) secureContext = tls.createSecureContext({ ca: current });
    trusted = current;
    const trust = { ca: trusted, secureContext };
    return connect({ ...connection, ...trust }, callback);
  };
  return agent;
}

/** Returns nothing while the file is missing, empty or truncated. */
function reread(file: string): string | undefined {
  try {
    if (!statSync(file).isFile()) return undefined; // a pipe can be read only once
    const text = certificates(file);
    return isTruncated(text) ? undefined : text;
  } catch {
    return undefined;
  }
}

function isTruncated(text: string): boolean {
  const lastLine = text.slice(text.lastIndexOf('\n') + 1);
  if (lastLine !== '' && certificateStart.startsWith(lastLine)) return true;
  return !/-----END [^-\n]+-----/.test(text.slice(text.lastIndexOf('-----BEGIN')));
}

function certificates(ca: string): string {
  const wrong = (why: string) =>
    invalid('INVALID_SETTING', `ca or REMIT_TLS_CA is ${quote(ca)}, which ${why}: expected a PEM file`);
  let text;
  try {
    text = readFileSync(ca, 'utf8');
  } catch (error) {
    throw wrong(`cannot be read (${String(error)})`);
  }
  if (!text.includes(certificateStart)) throw wrong('contains no certificate');
  return text;
}
