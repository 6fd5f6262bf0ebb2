import { assert } from "vitest"

/** Checks that a server has the console's page and every file that it names. Returns their URLs. */
export const assertServesConsole = async (consoleUrl: string): Promise<ReadonlyArray<URL>> => {
  const response = await fetch(consoleUrl)
  const page = await response.text()
  assert.strictEqual(response.status, 200, page)
  const files = Array.from(page.matchAll(/ (?:src|href)="([^"]+)"/g), ([, path]) => new URL(path!, consoleUrl))
  assert.includeMembers(
    files.map(({ pathname }) => pathname.split(".").at(-1)),
    ["js", "css", "svg"],
  )
  for (const file of files) {
    const asset = await fetch(file)
    assert.strictEqual(asset.status, 200, file.href)
    assert.isAbove((await asset.arrayBuffer()).byteLength, 0)
  }
  return files
}
