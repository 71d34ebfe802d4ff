// Reads a zip archive with another implementation, which also verifies its checksums.

import { runTool } from './tools';

const SCRIPT =
  'import io,json,sys,zipfile as z; a=z.ZipFile(io.BytesIO(sys.stdin.buffer.read())); print(json.dumps({n:a.read(n).decode("utf-8","replace") for n in a.namelist()}))';

/** Downloads an archive and returns the text of its files, by name. */
export async function unzip(url: string, headers: Record<string, string> = {}): Promise<Record<string, string>> {
  const input = Buffer.from(await (await fetch(url, { headers })).arrayBuffer());
  return JSON.parse(String(runTool('python3', ['-c', SCRIPT], input)));
}
