import { authorization } from '../../can';

export default async function Page() {
  const authorizer = await authorization.authorizer();
  await authorizer.requirePath('read', '/documents/1');
  return <p>the secret</p>;
}
