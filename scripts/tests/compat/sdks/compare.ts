// Prints each change to the TypeScript SDK's public types that breaks a program: node compare.js OLD NEW
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import ts from 'typescript';

/** Whether a program reads a type, which must then not become wider, or provides it. */
type Use = 'read' | 'provided';

const roots = process.argv.slice(2).map((root) => resolve(root));
const [oldEntries, newEntries] = roots.map((root) => {
  const { exports }: { exports: Record<string, string | { default: string }> } = JSON.parse(
    readFileSync(`${root}/package.json`, 'utf8'),
  );
  const files = Object.entries(exports).map(([name, to]) => [name, typeof to === 'string' ? to : to.default]);
  return new Map(
    files
      .filter(([, file]) => file.endsWith('.js'))
      .map(([name, file]) => [name, resolve(root, file.replace(/dist(.*)js$/, 'src$1ts'))]),
  );
});
const program = ts.createProgram([...oldEntries.values(), ...newEntries.values()], {
  strict: true,
  module: ts.ModuleKind.NodeNext,
  types: [],
});
const checker = program.getTypeChecker();
let problems = new Set<string>();
let compared = { read: new Map<ts.Type, Set<ts.Type>>(), provided: new Map<ts.Type, Set<ts.Type>>() };

const text = (type: ts.Type) => checker.typeToString(type, undefined, ts.TypeFormatFlags.NoTruncation);
const members = (type: ts.Type) => (type.isUnion() ? type.types : [type]);
const isOptional = (symbol: ts.Symbol) => (symbol.flags & ts.SymbolFlags.Optional) !== 0;
const limits = ({ valueDeclaration: d }: ts.Symbol) =>
  d
    ? ts.getCombinedModifierFlags(d) & (ts.ModifierFlags.Readonly | ts.ModifierFlags.NonPublicAccessibilityModifier)
    : 0;
const isOurs = (symbol: ts.Symbol | undefined) =>
  symbol?.declarations?.some((d) => roots.some((root) => d.getSourceFile().fileName.startsWith(`${root}/src/`)));
const isRecord = (type: ts.Type): boolean =>
  type.isIntersection()
    ? type.types.every(isRecord)
    : (type.flags & ts.TypeFlags.Object) !== 0 && Boolean(isOurs(type.symbol) || type.symbol?.name === '__type');
const isReference = (type: ts.Type): type is ts.TypeReference => 'target' in type && type.symbol?.name !== '__type';
const properties = (type: ts.Type) =>
  new Map(
    type
      .getProperties()
      .filter((p) => !/^(#|__#|prototype$)/.test(p.name))
      .map((p) => [p.name.replace(/@\d+$/, ''), p]),
  );

/** Tells the members of a union apart, by their names or by a discriminant. */
function tag(type: ts.Type): string {
  const kind = type.getProperty('kind');
  return kind ? text(checker.getTypeOfSymbol(kind)) : ((type.symbol ?? type.aliasSymbol)?.name ?? text(type));
}

function compare(old: ts.Type, now: ts.Type, use: Use, at: string): void {
  const partners = compared[use].get(old) ?? new Set();
  if (old === now || partners.has(now)) return;
  const [from, to] = use === 'read' ? [now, old] : [old, now];
  const report = () => problems.add(`${at} is ${use}, and changed from ${text(old)} to ${text(now)}`);
  if (old.isUnion() || now.isUnion()) {
    for (const one of members(from)) {
      const alike = members(to).filter((other) => tag(other) === tag(one));
      const other =
        alike.find((candidate) => text(candidate) === text(one)) ??
        [...alike, ...members(to)].find((candidate) => checker.isTypeAssignableTo(one, candidate)) ??
        alike[0];
      if (!other && !checker.isTypeAssignableTo(one, to)) report();
      else if (other && use === 'read') compare(other, one, use, at);
      else if (other) compare(one, other, use, at);
    }
  } else if (isRecord(old) && isRecord(now)) {
    compared[use].set(old, partners.add(now));
    // Only the SDK creates instances of its classes.
    compareRecords(old, now, old.isClass() ? 'read' : use, old.isClassOrInterface() ? old.symbol.name : at);
  } else if (isReference(old) && isReference(now) && old.target === now.target) {
    checker
      .getTypeArguments(old)
      .forEach((type, i) => compare(type, checker.getTypeArguments(now)[i] ?? type, use, at));
  } else if (!checker.isTypeAssignableTo(from, to) && text(old) !== text(now)) {
    report();
  }
}

function compareRecords(old: ts.Type, now: ts.Type, use: Use, at: string): void {
  const [before, after] = [properties(old), properties(now)];
  for (const [name, property] of before) {
    const kept = after.get(name);
    if (kept) compare(checker.getTypeOfSymbol(property), checker.getTypeOfSymbol(kept), use, `${at}.${name}`);
    else problems.add(`${at}.${name} is gone`);
  }
  for (const [name, property] of after) {
    const earlier = before.get(name);
    if (earlier && limits(property) & ~limits(earlier)) problems.add(`${at}.${name} is now read-only or not public`);
    if (use === 'provided' && !isOptional(property) && (!earlier || isOptional(earlier)))
      problems.add(`${at}.${name} is now required`);
  }
  const [oldItem, newItem] = [old.getStringIndexType(), now.getStringIndexType()];
  if (oldItem && newItem) compare(oldItem, newItem, use, `${at}[]`);
  for (const kind of [ts.SignatureKind.Call, ts.SignatureKind.Construct]) {
    const [earlier, later] = [checker.getSignaturesOfType(old, kind), checker.getSignaturesOfType(now, kind)];
    earlier.forEach((signature, i) => {
      const kept = later.length > earlier.length ? closest(signature, later, use) : later.at(i);
      if (kept) compareSignatures(signature, kept, use, at);
      else problems.add(`${at} has lost a signature`);
    });
  }
}

/** Returns the overload with the fewest problems, because a new one can come first. It reports none of them. */
function closest(old: ts.Signature, overloads: readonly ts.Signature[], use: Use): ts.Signature {
  const [reported, known] = [problems, compared];
  const copy = (pairs: Map<ts.Type, Set<ts.Type>>) => new Map([...pairs].map(([type, all]) => [type, new Set(all)]));
  const counts = overloads.map((overload) => {
    problems = new Set();
    compared = { read: copy(known.read), provided: copy(known.provided) };
    compareSignatures(old, overload, use, '');
    return problems.size;
  });
  problems = reported;
  compared = known;
  return overloads[counts.indexOf(Math.min(...counts))];
}

function compareSignatures(old: ts.Signature, now: ts.Signature, use: Use, at: string): void {
  const required = (s: ts.Signature) =>
    s.getDeclaration()?.parameters.filter((p) => !p.dotDotDotToken && !checker.isOptionalParameter(p)).length ?? 0;
  if (now.parameters.length < old.parameters.length || (use === 'read' && required(now) > required(old)))
    problems.add(`${at} has other parameters`);
  old.parameters.slice(0, now.parameters.length).forEach((parameter, i) => {
    const [before, after] = [parameter, now.parameters[i]].map((p) => checker.getTypeOfSymbol(p));
    compare(before, after, use === 'read' ? 'provided' : 'read', `${at}(${parameter.name})`);
  });
  old.typeParameters?.forEach((parameter, i) => {
    const [before, after] = [parameter, now.typeParameters?.[i]].map(
      (p) => p?.getConstraint() ?? checker.getUnknownType(),
    );
    if (use === 'read') compare(before, after, 'provided', `${at}<${text(parameter)}>`);
  });
  compare(old.getReturnType(), now.getReturnType(), use, `${at}()`);
}

function exportsOf(file: string): Map<string, ts.Symbol> {
  const source = program.getSourceFile(file);
  const module = source && checker.getSymbolAtLocation(source);
  if (!module) throw new Error(`cannot read the entry point ${file}`);
  return new Map(
    checker
      .getExportsOfModule(module)
      .map((s) => [s.name, s.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(s) : s]),
  );
}

for (const [entry, file] of oldEntries) {
  const newFile = newEntries.get(entry);
  if (!newFile) {
    problems.add(`the entry point ${entry} is gone`);
    continue;
  }
  const kept = exportsOf(newFile);
  for (const [name, old] of exportsOf(file)) {
    const now = kept.get(name);
    if (!now) problems.add(`${name} is gone from ${entry}`);
    else if (old.flags & ts.SymbolFlags.Value)
      compare(checker.getTypeOfSymbol(old), checker.getTypeOfSymbol(now), 'read', name);
    // Programs write literals of results too, as in mocks.
    else compare(checker.getDeclaredTypeOfSymbol(old), checker.getDeclaredTypeOfSymbol(now), 'provided', name);
  }
}
for (const problem of problems) console.log(problem);
