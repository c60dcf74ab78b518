// The command line, against a node of the tests.
import { execFile } from 'node:child_process';
import { remit, rootKey, type Node } from './node';

export interface Outcome {
  code: number;
  stdout: string;
  stderr: string;
}

/** cli runs a command with the root key. It rejects unless the exit code is 0, or 1 for a denial. */
export function cli(node: Node, project: string, ...args: string[]): Promise<Outcome> {
  const env = { REMIT_ADDR: node.grpc, REMIT_KEY: rootKey, REMIT_PROJECT: project, REMIT_TIMEOUT: '1m' };
  return new Promise((resolve, reject) => {
    execFile(remit, args, { env }, (error, stdout, stderr) => {
      if (error && error.code !== 1) reject(error);
      else resolve({ code: error ? 1 : 0, stdout, stderr });
    });
  });
}
