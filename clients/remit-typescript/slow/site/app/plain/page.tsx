import { plain } from '../../can';

async function save() {
  'use server';
  const authorizer = await plain.authorizer();
  await authorizer.requirePath('write', '/documents/1');
}

async function Secret() {
  const authorizer = await plain.authorizer();
  await authorizer.requirePath('read', '/documents/1');
  return <form action={save}>the secret</form>;
}

export default async function Page() {
  const authorizer = await plain.authorizer();
  await authorizer.requirePath('read', '/documents/1');
  return <Secret />;
}
