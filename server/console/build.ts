import { execFile } from "node:child_process"
import { createHash } from "node:crypto"
import { existsSync } from "node:fs"
import { mkdir, mkdtemp, readdir, readFile, rename, rm, stat } from "node:fs/promises"
import { join, relative } from "node:path"
import { promisify, stripVTControlCharacters } from "node:util"
import { Effect, Schema } from "effect"

export class ConsoleUnavailable extends Schema.TaggedError<ConsoleUnavailable>()("ConsoleUnavailable", {
  message: Schema.String,
  cause: Schema.optionalKey(Schema.Defect()),
}) {}

/* These paths are relative to the package's root. */
const PACKAGED = "dist/console"
const APP = "server/console/app"
const CONFIG = "server/console/vite.config.ts"
const VITE = "node_modules/vite/bin/vite.js"
const CACHE = "node_modules/.cache/blockwatcher-console"
const INPUT_FOLDERS = [APP, "core/base/list-text"]
const OTHER_INPUTS = [
  CONFIG,
  "core/base/explorer-link.ts",
  "core/base/decode-text.ts",
  "core/base/defang.ts",
  "core/base/format.ts",
  "core/model/matching-keys.ts",
  "core/model/wait-order.ts",
  "server/console/loss.ts",
  "package.json",
  "package-lock.json",
]

const BUILD_TIMEOUT_MS = 300_000

/** How long an old build stays in the cache: long enough for every server to have read the build that it chose. */
const KEEP_MS = 3_600_000

/** The paths of the files in a folder, relative to it, with `/` on every system. */
export const filesIn = async (folder: string): Promise<ReadonlyArray<string>> =>
  (await readdir(folder, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)).replaceAll("\\", "/"))
    .toSorted()

const hashOfInputs = async (root: string): Promise<string> => {
  const folders = INPUT_FOLDERS.filter((folder) => existsSync(join(root, folder)))
  const files = folders.map(async (folder) => (await filesIn(join(root, folder))).map((file) => `${folder}/${file}`))
  const sources = (await Promise.all(files)).flat().filter((file) => !file.endsWith(".d.ts"))
  const hash = createHash("sha256")
  for (const file of [...sources, ...OTHER_INPUTS]) {
    if (existsSync(join(root, file))) hash.update(`\0${file}\0`).update(await readFile(join(root, file)))
  }
  return hash.digest("hex").slice(0, 16)
}

const removeOldBuilds = async (cache: string): Promise<void> => {
  for (const name of await readdir(cache)) {
    const folder = join(cache, name)
    if ((await stat(folder)).mtimeMs < Date.now() - KEEP_MS) await rm(folder, { recursive: true, force: true })
  }
}

/**
 * Builds the console into a folder. It appears under its name at once and whole, so several servers can build at the
 * same time.
 */
const buildInto = async (root: string, folder: string, signal: AbortSignal): Promise<void> => {
  const cache = join(root, CACHE)
  await mkdir(cache, { recursive: true })
  // Another server may be removing them too.
  await removeOldBuilds(cache).catch(() => {})
  const draft = await mkdtemp(`${folder}-`)
  try {
    const args = [VITE, "build", "--config", CONFIG, "--configLoader", "native", "--outDir", draft]
    // The server's variables hold secrets, and a NODE_ENV that would change the build.
    const env = { PATH: process.env["PATH"] }
    await promisify(execFile)(process.execPath, args, { cwd: root, env, signal, timeout: BUILD_TIMEOUT_MS })
    await rename(draft, folder).catch((error: unknown) => existsSync(folder) || Promise.reject(error))
  } finally {
    await rm(draft, { recursive: true, force: true })
  }
}

const whyNotBuilt = (cause: unknown): string => {
  const { syscall, code, stderr } = cause as NodeJS.ErrnoException & { readonly stderr?: string }
  if (syscall !== undefined) {
    return `The console cannot be built: ${syscall} failed with ${code}. The server must be able to write to ${CACHE}. Or run the package, which has the console built.`
  }
  const output = stripVTControlCharacters(stderr ?? "").replaceAll(/^\s+at .*\n?/gm, "")
  return `The console's build failed. Run \`npm ci\`, then load this page again.\n\n${output.slice(0, 4_000)}`.trim()
}

/** The folder of the built console. A package has one. A checkout builds it in a child process, unless it is cached. */
export const builtConsole = Effect.fnUntraced(function* (root: string) {
  if (!existsSync(join(root, APP))) return join(root, PACKAGED)
  const attempt = <A>(run: (signal: AbortSignal) => Promise<A>) =>
    Effect.tryPromise({
      try: run,
      catch: (cause) => new ConsoleUnavailable({ message: whyNotBuilt(cause).replaceAll(root, "."), cause }),
    })
  const folder = join(root, CACHE, yield* attempt(() => hashOfInputs(root)))
  if (existsSync(folder)) return folder
  if (!existsSync(join(root, VITE))) {
    return yield* new ConsoleUnavailable({
      message:
        "The console cannot be built without the development dependencies. Run `npm ci --include=dev`, then load this page again.",
    })
  }
  yield* attempt((signal) => buildInto(root, folder, signal))
  return folder
})
