// ZIP archives, compressed by the browser. The format is that of PKWARE's APPNOTE.TXT, without its extensions for large files.

/** A Field is a little-endian number, with its size in bytes. */
type Field = [size: 2 | 4, value: number];

const encode = (...fields: Field[]) =>
  Uint8Array.from(fields.flatMap(([size, value]) => Array.from({ length: size }, (_, i) => value >>> (8 * i))));

const signatures = { file: 0x04034b50, directoryEntry: 0x02014b50, end: 0x06054b50 };
const version = 20;
const deflateMethod = 8;
/** 1 January 1980, the earliest date of the format. */
const date = 0x21;

const gzipHeaderSize = 10;
const gzipTrailerSize = 8;

/** deflate goes through gzip, whose trailer has the CRC-32 and the size that ZIP needs too. */
async function deflate(text: string) {
  const stream = new Blob([text]).stream().pipeThrough(new CompressionStream('gzip'));
  const gzip = await new Response(stream).arrayBuffer();
  const trailer = new DataView(gzip.slice(-gzipTrailerSize));
  return {
    data: gzip.slice(gzipHeaderSize, -gzipTrailerSize),
    checksum: trailer.getUint32(0, true),
    size: trailer.getUint32(4, true),
  };
}

/** zip returns an archive of text files, whose names must be ASCII. */
export async function zip(files: [name: string, text: string][]): Promise<Uint8Array<ArrayBuffer>> {
  let entries = new Blob();
  let directory = new Blob();
  for (const [name, text] of files) {
    const { data, checksum, size } = await deflate(text);
    const header = encode(
      [2, version],
      [2, 0], // flags
      [2, deflateMethod],
      [2, 0], // time
      [2, date],
      [4, checksum],
      [4, data.byteLength],
      [4, size],
      [2, name.length],
      [2, 0], // length of the extra field
    );
    const noCommentOrAttributes = new Uint8Array(10);
    const start = encode([4, signatures.directoryEntry], [2, version]);
    directory = new Blob([directory, start, header, noCommentOrAttributes, encode([4, entries.size]), name]);
    entries = new Blob([entries, encode([4, signatures.file]), header, name, data]);
  }
  const end = encode(
    [4, signatures.end],
    [4, 0], // disk numbers
    [2, files.length],
    [2, files.length],
    [4, directory.size],
    [4, entries.size],
    [2, 0], // length of the comment
  );
  return new Uint8Array(await new Blob([entries, directory, end]).arrayBuffer());
}
