// Tables for spreadsheets. In a CSV file they take 00123 for a number, 3/4 for a date, and =1+1 for a formula. In these
// files each cell is text, whatever it looks like.
import { zip } from './zip';

/** A Cell is a text, or a list of names, each on its own line: no name has a line break. */
export type Cell = string | string[];

export const sheetType = 'application/vnd.openxmlformats-officedocument.spreadsheetml.sheet';

/** A cell holds 32,767 characters, and a name has 256 at most. What is left of a list comes in further rows. */
const manyNames = 100;

function rowsOf(row: Cell[]): string[][] {
  const parts = row.map((cell) =>
    typeof cell === 'string'
      ? [cell]
      : Array.from({ length: Math.ceil(cell.length / manyNames) }, (_, i) =>
          cell.slice(i * manyNames, (i + 1) * manyNames).join('\n'),
        ),
  );
  return Array.from({ length: Math.max(1, ...parts.map((part) => part.length)) }, (_, i) =>
    parts.map((part) => part[part.length === 1 ? 0 : i] ?? ''),
  );
}

/** Spreadsheets read _x0041_ as A, and XML cannot have all characters. */
const escaped = (text: string) =>
  text
    .replace(
      /_(?=x[\da-f]{4}_)|[\0-\x08\x0b-\x1f\ufffe\uffff]/gi,
      (character) => `_x${character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}_`,
    )
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;');

const main = 'http://schemas.openxmlformats.org/spreadsheetml/2006/main';
const relations = 'http://schemas.openxmlformats.org/officeDocument/2006/relationships';
const packages = 'http://schemas.openxmlformats.org/package/2006';

/** The format of a cell that has none of its own. */
const plain = 'numFmtId="0" fontId="0" fillId="0" borderId="0"';

const related = (...targets: [type: string, target: string][]) =>
  `<Relationships xmlns="${packages}/relationships">${targets
    .map(([type, target], i) => `<Relationship Id="r${i + 1}" Type="${relations}/${type}" Target="${target}"/>`)
    .join('')}</Relationships>`;

const width = 28;

/** heightOf is that of a row in which all texts wrap: not all spreadsheets find it themselves. They have a limit. */
const heightOf = (row: string[]) =>
  Math.min(
    409,
    15 *
      Math.max(
        1,
        ...row.map((text) => text.split('\n').reduce((n, line) => n + Math.ceil((line.length + 1) / width), 0)),
      ),
  );

/** sheet is a table as an .xlsx file. It has 26 columns at most. */
export function sheet(rows: Cell[][]): Promise<Uint8Array<ArrayBuffer>> {
  const texts = new Map<string, number>();
  const cell = (text: string, row: number, column: number) => {
    if (!text) return '';
    if (!texts.has(text)) texts.set(text, texts.size);
    return `<c r="${String.fromCharCode(65 + column)}${row}" t="s" s="1"><v>${texts.get(text)}</v></c>`;
  };
  const data = rows
    .flatMap(rowsOf)
    .map(
      (row, i) =>
        `<row r="${i + 1}" ht="${heightOf(row)}" customHeight="1">${row.map((text, column) => cell(text, i + 1, column)).join('')}</row>`,
    )
    .join('');
  const types = [
    ['workbook', 'sheet.main'],
    ['sheet', 'worksheet'],
    ['texts', 'sharedStrings'],
    ['styles', 'styles'],
  ].map(
    ([part, type]) =>
      `<Override PartName="/xl/${part}.xml" ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.${type}+xml"/>`,
  );
  const parts = {
    '[Content_Types].xml': `<Types xmlns="${packages}/content-types"><Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>${types.join('')}</Types>`,
    '_rels/.rels': related(['officeDocument', 'xl/workbook.xml']),
    'xl/workbook.xml': `<workbook xmlns="${main}" xmlns:r="${relations}"><sheets><sheet name="remit" sheetId="1" r:id="r1"/></sheets></workbook>`,
    'xl/_rels/workbook.xml.rels': related(
      ['worksheet', 'sheet.xml'],
      ['sharedStrings', 'texts.xml'],
      ['styles', 'styles.xml'],
    ),
    'xl/sheet.xml': `<worksheet xmlns="${main}"><cols><col min="1" max="26" width="${width}" customWidth="1"/></cols><sheetData>${data}</sheetData></worksheet>`,
    'xl/texts.xml': `<sst xmlns="${main}">${[...texts.keys()]
      .map((text) => `<si><t xml:space="preserve">${escaped(text)}</t></si>`)
      .join('')}</sst>`,
    // The second format is that of text (49): a cell stays text when somebody edits it.
    'xl/styles.xml': `<styleSheet xmlns="${main}"><fonts count="1"><font><sz val="11"/><name val="Calibri"/></font></fonts><fills count="2"><fill><patternFill patternType="none"/></fill><fill><patternFill patternType="gray125"/></fill></fills><borders count="1"><border><left/><right/><top/><bottom/><diagonal/></border></borders><cellStyleXfs count="1"><xf ${plain}/></cellStyleXfs><cellXfs count="2"><xf ${plain} xfId="0"/><xf ${plain.replace('0', '49')} xfId="0" applyNumberFormat="1" applyAlignment="1"><alignment vertical="top" wrapText="1"/></xf></cellXfs><cellStyles count="1"><cellStyle name="Normal" xfId="0" builtinId="0"/></cellStyles></styleSheet>`,
  };
  const xml = '<?xml version="1.0" encoding="UTF-8" standalone="yes"?>\n';
  return zip(Object.entries(parts).map(([name, text]) => [name, xml + text]));
}
