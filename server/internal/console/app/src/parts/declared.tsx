// Which deployment declares a role or permission.
import type { Declared } from '../messages';
import { Fact } from './layout';
import { BoldName, Name } from './names';

/** deploymentColumn is the column of a table, or false if no deployment declares any of its rows. */
export const deploymentColumn = (rows: Declared[]) =>
  rows.some((row) => row.deployment) && (({ deployment }: Declared) => deployment && <Name>{deployment}</Name>);

export const DeploymentFact = ({ of }: { of: Declared }) =>
  of.deployment ? <Fact label="Deployment" value={<Name>{of.deployment}</Name>} /> : null;

/** DeclaredNote tells an editor what the node will reject. */
export const DeclaredNote = ({ kind, of }: { kind: 'role' | 'permission'; of?: Declared }) =>
  of?.deployment ? (
    <p class="banner" role="note">
      The deployment <BoldName name={of.deployment} /> declares this {kind}. You can only narrow it here, and the next
      deployment may revert that. To widen it, change the policy file. To rename it, run{' '}
      <code>remit deployment release</code> first.
    </p>
  ) : null;
