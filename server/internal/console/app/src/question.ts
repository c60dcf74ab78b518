// Queries as people type them into the search: can Anna Berg read /project/456?

/** A Question is a permission check. Its permission may be only the verb of one: read, for document.read. */
export interface Question {
  principal: string;
  permission: string;
  uri: string;
}

/** unquoted is a text without its quotes, also those of a shell word, as the command line shows some names. */
export function unquoted(text: string): string {
  const [, dollar, word] = /^(\$?)'(.*)'$/s.exec(text) ?? [];
  if (word === undefined) return /^(?:"(.+)"|“(.+)”|„(.+)“|«(.+)»)$/s.exec(text)?.slice(1).find(Boolean) ?? text;
  if (!dollar) return word.replaceAll("'\\''", "'");
  return word.replace(/((?:\\x[\da-f]{2})+)|\\(.)/gi, (_, numbers: string, character: string) =>
    numbers
      ? new TextDecoder().decode(Uint8Array.from(numbers.slice(2).split('\\x'), (number) => parseInt(number, 16)))
      : character,
  );
}

/** The words around a name in a question. They can be parts of the name, too. */
const before = /^(?:(?:why )?(?:may|can(?:not|['’]t)?|does(?:n['’]t)?|is(?:n['’]t)?)|(?:remit )?check) (?=.*\S)/is;
const after =
  /(?<=\S.*) (?:not )?(?:(?:may |can |allowed to )?do|may|can|(?:has|have)(?: permission(?: to)?)?|(?:allowed|able) to) *$/is;
/** A negation before any verb asks for the same check: why can anna not write /doc/1? */
const negation = /(?<=\S) +not *$/i;

/**
 * readingsOf returns what a text can ask, the likeliest first. Names can have blanks, and words such as "may" and "do" can
 * be parts of them. Permissions have no blanks.
 */
export function readingsOf(text: string): Question[] {
  const all = new Map<string, Question>();
  for (const whole of new Set([text.replace(/\s*[?？؟]$/, ''), text.replace(/\?$/, ''), text])) {
    // The resource is a path, with or without a preposition before it.
    for (const { 0: on, index } of whole.matchAll(/ (?:(?:(?:--)?on|in|at|for|to) +)?(?=(?:\$?['"“„«])?\/)/gi)) {
      const [, who = '', permission = ''] = /^(.*\S.*) ['"]?([\w.:-]+)['"]? *$/s.exec(whole.slice(0, index)) ?? [];
      if (!permission) continue;
      const uri = unquoted(whole.slice(index + on.length));
      for (const asked of [who.replace(before, ''), who]) {
        for (const name of [asked.replace(negation, '').replace(after, ''), asked]) {
          for (const principal of [unquoted(name.trim()), name]) {
            const question = { principal, permission, uri };
            all.set(JSON.stringify(question), question);
          }
        }
      }
    }
  }
  // A relationship tuple, as Zanzibar writes it: /doc/1#document.read@anna
  const [, uri, permission, principal] = /^(\/.*)#([\w.:-]+)@(.+)$/s.exec(text) ?? [];
  return [...(principal ? [{ principal, permission: permission!, uri: uri! }] : []), ...all.values()];
}

/** typedIn splits a text that ends with the name of a type and an ID: can Dana see issue 123? */
export function typedIn(text: string, types: string[]) {
  const [, start = '', name = '', id = ''] = /^(?:(.*?) +)??(?:the +)?(\w+) +#?([^\s/?]+) *\??$/is.exec(text) ?? [];
  const type = name.toLowerCase();
  return types.includes(type) ? { start, type, id } : undefined;
}

/** isAnyAccess says whether the verb of a question asks about all permissions: who can access /payroll? */
export const isAnyAccess = (verb: string) => /^(?:access|reach|permissions?|anything)$/i.test(verb);

/** subjectIn returns the principal of a question about all its access: what can anna do? */
export function subjectIn(text: string): string | undefined {
  const [, name] =
    /^(?:what|which)(?: \w+)?? (?:can|may|does) +(.+?) +(?:do|access|reach|see|have(?: access to)?) *\??$/is.exec(
      text,
    ) ?? [];
  return name && unquoted(name);
}

/** tenantIn splits the tenant off a question: what can Dana do in Acme? Its name is empty for "there". */
export function tenantIn(text: string) {
  const [, start = '', day] = /^(.*?)(?: +(yesterday|today))? *\??$/is.exec(text) ?? [];
  const [, rest, name = ''] = /^(.*?\S) +(?:t?here|(?:in|at) +(.+))$/is.exec(start) ?? [];
  if (!rest) return undefined;
  const [isHistory, earlierDay] = /^what (?:has )?(?:changed|happened)(?: +(yesterday|today))?$/i.exec(rest) ?? [];
  const view = isHistory ? 'history' : /^(?:who(?: is| are|['’]s)|people|members)$/i.test(rest) ? 'tenant' : undefined;
  // In a check, a path is the resource.
  if (name.startsWith('/') && !view && !subjectIn(rest)) return undefined;
  return { rest, name: unquoted(name), view, day: (day ?? earlierDay)?.toLowerCase() };
}
