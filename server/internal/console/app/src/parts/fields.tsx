// Fields of forms. Those for names suggest what there is.
import { Search } from 'lucide';
import type { ComponentChildren } from 'preact';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { segment } from '../api';
import { calledIn } from '../display';
import { useDebounced, useRead } from '../reading';
import { useAddress, useSession } from '../session';
import { count } from '../words';
import { RemoveButton } from './buttons';
import { Icon } from './icon';
import { Name, Names, PrincipalName } from './names';
import { Warning } from './states';
import { ofKinds, useFound, useNames, type Kind } from './suggestions';

interface TextProps {
  label: string;
  value: string;
  /** isTyped is false if the value was chosen from the suggestions. */
  onInput: (value: string, isTyped: boolean) => void;
  hint?: ComponentChildren;
  /** What is wrong with the value. It replaces the hint, and keeps the form from being submitted. */
  error?: string;
  /** What stands beside the label. */
  note?: string;
  required?: boolean;
  disabled?: boolean;
  /** How many lines it has at first, if it takes several. With one, Enter sends the form, and Shift and Enter begins a line. */
  rows?: number;
  /** Where a dialog begins. */
  autofocus?: boolean;
  placeholder?: string;
  type?: 'password';
  autocomplete?: string;
  list?: string;
  class?: string;
  onKeyDown?: (event: KeyboardEvent) => void;
  onPaste?: (event: ClipboardEvent) => void;
}

export function TextField({
  label,
  note,
  error,
  hint = error,
  onInput,
  class: name = '',
  rows,
  onKeyDown,
  ...input
}: TextProps) {
  const id = useId();
  const Field = (rows ? 'textarea' : 'input') as 'textarea';
  const onKey = (event: KeyboardEvent) => {
    if (event.isComposing) return; // then Enter chooses a letter
    onKeyDown?.(event);
    if (rows !== 1 || event.key !== 'Enter' || event.shiftKey) return;
    event.preventDefault();
    (event.currentTarget as HTMLTextAreaElement).form!.requestSubmit();
  };
  return (
    <div class={`field ${name}`}>
      <div class="caption">
        <label for={id}>{label}</label>
        {note && <small dir="auto">{note}</small>}
      </div>
      <Field
        id={id}
        ref={(field) => field?.setCustomValidity(error ?? '')}
        aria-invalid={error ? true : undefined}
        rows={rows}
        autocomplete="off"
        spellcheck={false}
        aria-describedby={hint ? `${id}-hint` : undefined}
        {...(input as object)}
        onKeyDown={onKey}
        onInput={(event) =>
          onInput(
            event.currentTarget.value,
            !['insertReplacementText', undefined].includes((event as InputEvent).inputType),
          )
        }
      />
      {hint && (
        <small id={`${id}-hint`} class={error && 'error'}>
          {error || hint}
        </small>
      )}
    </div>
  );
}

/** Filter narrows a list by name. */
export const Filter = ({ value, onInput }: { value: string; onInput: (value: string) => void }) => (
  <div class="field filter">
    <Icon of={Search} />
    <input
      type="text"
      aria-label="Filter by name"
      placeholder="Filter by name"
      autocomplete="off"
      spellcheck={false}
      value={value}
      onInput={(event) => onInput(event.currentTarget.value)}
    />
  </div>
);

export function Choice<T extends string>({
  label,
  value,
  options,
  onChange,
  hint,
}: {
  label: string;
  value: T;
  options: [T, string][];
  onChange: (value: T) => void;
  hint?: string;
}) {
  const id = useId();
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <select id={id} value={value} onChange={(event) => onChange(event.currentTarget.value as T)}>
        {options.map(([option, text]) => (
          <option key={option} value={option}>
            {text}
          </option>
        ))}
      </select>
      {hint && <small>{hint}</small>}
    </div>
  );
}

export function Checkbox({
  label,
  checked,
  required,
  onChange,
}: {
  label: ComponentChildren;
  checked: boolean;
  required?: boolean;
  onChange: (checked: boolean) => void;
}) {
  return (
    <label class="tick">
      <input
        type="checkbox"
        checked={checked}
        required={required}
        onChange={(event) => onChange(event.currentTarget.checked)}
      />{' '}
      {label}
    </label>
  );
}

interface Suggesting {
  kinds: Kind[];
  /** The resource or scope on which the suggested roles and groups must be usable. */
  usableOn?: string;
}

// Firefox shows only the label, so that has the path or the ID too.
const Suggestions = ({ id, names, labels }: { id: string } & ReturnType<typeof useNames>) => (
  <datalist id={id}>
    {names.map((name) => (
      <option key={name} value={name} label={labels.has(name) ? `${labels.get(name)} (${name})` : undefined} />
    ))}
  </datalist>
);

/**
 * NameField takes one name. Any name is allowed: principals and resources begin to exist when somebody uses them. Spaces
 * at the ends are there by mistake, unless that name was prefilled or exists. The field keeps them, since the user may type
 * on, but its value does not.
 */
export function NameField({ kinds, usableOn, ...props }: TextProps & Suggesting) {
  const id = useId();
  const prefilled = useRef(props.value).current;
  const [typed, setTyped] = useState('');
  const text = typed.trim() === props.value ? typed : props.value;
  const { names, labels } = useNames(text, kinds, usableOn);
  const nameOf = (text: string) => (text === prefilled || names.includes(text) ? text : text.trim());
  // The search that finds such a name ends after the typing.
  const isFoundLate = text !== props.value && names.includes(text);
  useLayoutEffect(() => {
    if (isFoundLate) props.onInput(text, true);
  }, [isFoundLate]);
  return (
    <div class={`names ${props.class ?? ''}`}>
      <TextField
        {...props}
        value={text}
        onInput={(text, isTyped) => {
          setTyped(text);
          props.onInput(nameOf(text), isTyped);
        }}
        class=""
        list={id}
        note={kinds.includes('principals') ? labels.get(props.value) : undefined}
      />
      <Suggestions id={id} names={names} labels={labels} />
    </div>
  );
}

/** ResourceField takes the path that a form is about. */
export const ResourceField = (props: TextProps) => <NameField kinds={['resource_uris']} required {...props} />;

export function PermissionFilter() {
  const { field } = useAddress();
  return (
    <NameField
      label="Filter by permission"
      placeholder="Any permission"
      kinds={['permissions']}
      {...field('permission')}
    />
  );
}

/** What somebody copied from a column, a row or a list. No name has a line break or a tab. */
const cellsOf = (text: string) =>
  text
    .split(/[\t\r\n]+/)
    .map((cell) => cell.trim())
    .filter(Boolean);

/** NamesField takes several names: Enter adds one. */
export function NamesField({
  label,
  kinds,
  usableOn,
  values,
  onChange,
  hint,
  without = [],
}: Suggesting & {
  label: string;
  values: string[];
  onChange: (values: string[]) => void;
  hint?: string;
  /** Names that are not suggested. */
  without?: string[];
}) {
  const [text, setText] = useState('');
  const { names, labels } = useNames(text, kinds, usableOn);
  const id = useId();
  const add = (...more: string[]) => {
    const all = [...new Set([...values, ...more.filter(Boolean)])];
    if (all.length > values.length) onChange(all);
    setText('');
  };
  const addTyped = () => {
    // Tables show roles and permissions with commas between them. Principals can have commas in their names.
    const isList = !kinds.includes('principals') && !names.includes(text);
    const typed = isList ? text.split(',') : [text];
    // Blanks at the ends are there by mistake, unless there is such a name.
    add(...typed.map((name) => (names.includes(name) ? name : name.trim())));
  };
  const leave = () => {
    // What is added moves the button that somebody is pressing. The click has to reach it first.
    if (document.querySelector(':active')) addEventListener('mouseup', addTyped, { once: true });
    else addTyped();
  };
  return (
    <div class="names" onFocusOut={leave}>
      <TextField
        label={label}
        hint={hint ?? 'Press Enter to add each name.'}
        value={text}
        list={id}
        onInput={(value, isTyped) => (isTyped ? setText(value) : add(value))}
        onKeyDown={(event) => {
          if (event.key !== 'Enter') return;
          event.preventDefault(); // it would send the form
          addTyped();
        }}
        onPaste={(event) => {
          const cells = cellsOf(event.clipboardData!.getData('text/plain'));
          if (cells.length < 2) return;
          event.preventDefault();
          add(...cells);
        }}
      />
      <Suggestions
        id={id}
        names={names.filter((name) => !values.includes(name) && !without.includes(name))}
        labels={labels}
      />
      {kinds.includes('principals') && <Resemblances kinds={kinds} all={values} />}
      {values.length > 0 && (
        <ul class="chips" aria-label={`${label}: chosen`}>
          {values.map((name) => (
            <li key={name}>
              <span>{kinds.includes('principals') ? <PrincipalName id={name} /> : <Name>{name}</Name>}</span>{' '}
              <RemoveButton name={name} onClick={() => onChange(values.filter((other) => other !== name))} />
            </li>
          ))}
        </ul>
      )}
    </div>
  );
}

/** Each comparison is a search, of which a key may make 100 a minute by default. */
const mostCompared = 20;

const isOrdinary = (name: string) => /^[a-z0-9@._:/+-]+$/.test(name);

/** Resemblances warns of look-alikes in a list of names. Of a long one, it compares the unusual names first. */
function Resemblances({ kinds, all }: { kinds: Kind[]; all: string[] }) {
  const compared = [...all.filter((name) => !isOrdinary(name)), ...all.filter(isOrdinary)].slice(0, mostCompared);
  return (
    <>
      {compared.map((name) => (
        <Resembles key={name} kinds={kinds} name={name} />
      ))}
      {all.length > compared.length && (
        <small>
          {count(all.length, 'name')}. Only {compared.length} were checked for look-alikes.
        </small>
      )}
    </>
  );
}

/** On a page, a warning links to what was probably meant. In a dialog, a link would lose what somebody has typed there. */
type LinkTo = (name: string) => ComponentChildren;

const Meant = ({ all, link }: { all: string[]; link: LinkTo }) => (
  <Warning>
    Did you mean <Names all={all} as={link} />?
  </Warning>
);

/** Namesakes warns of a display name in the place of a principal's ID. */
export function Namesakes({ all, name, link }: { all: string[]; name: string; link?: LinkTo }) {
  return all.length === 0 ? null : (
    <Warning>
      <Name>{name}</Name> is a display name, not an ID. Did you mean{' '}
      <Names all={all} as={link ?? ((id) => <PrincipalName id={id} />)} />?
    </Warning>
  );
}

/** Resembles warns of a new name that people can take for a known one, or that has something which they cannot see. */
export function Resembles({ kinds, name, link }: { kinds: Kind[]; name: string; link?: LinkTo }) {
  const found = useFound(name);
  const known = ofKinds(kinds, found);
  const alike = known.filter((other) => found!.look_alikes?.includes(other));
  if (!found || known.includes(name)) return null;
  if (alike.length === 0 && !found.plain)
    return kinds.includes('principals') ? <Namesakes all={calledIn(found, name)} name={name} link={link} /> : null;
  const all = alike.length > 0 ? alike : [found.plain!];
  if (link) return <Meant all={all} link={link} />;
  return (
    <Warning>
      <Name>{name}</Name> is a new name that{' '}
      {alike.length > 0 ? 'looks like' : 'contains extra spaces or invisible characters. Without them, it is'}{' '}
      <b>
        <Names all={all} />
      </b>
      .
    </Warning>
  );
}

/** LookAlikes warns of a new resource that can be taken for another, or is below one that can. */
export function LookAlikes({ uri, link }: { uri: string; link?: LinkTo }) {
  const { api, me, project } = useSession();
  const later = useDebounced(uri, 500);
  const alike = useRead(`alike ${later}`, async (signal) => {
    if (!later.startsWith('/')) return [];
    // The answer is the same for each principal.
    const path = `/permissions-service/v1/permissions/user/${segment(me.principal)}/resource${later.split('/').map(segment).join('/')}`;
    return (
      await api.get<{ look_alikes: string[] }>(path, { project_name: project, include_look_alikes: true }, signal)
    ).look_alikes;
  });
  if (!alike.data?.length) return <Resembles kinds={['resource_uris']} name={uri} link={link} />;
  if (link) return <Meant all={alike.data} link={link} />;
  return (
    <Warning>
      This is a new resource that looks like{' '}
      <b>
        <Names all={alike.data} />
      </b>
      .
    </Warning>
  );
}
