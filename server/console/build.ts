import { execFile } from "node:child_process"
import { createHash } from "node:crypto"
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync } from "node:fs"
import { readdir, rename, rm, stat } from "node:fs/promises"
import { join, relative } from "node:path"
import { promisify, stripVTControlCharacters } from "node:util"
import { Context, Effect, type Fiber, Layer, Schema } from "effect"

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
  "core/model/letter-remedies.ts",
  "core/model/matching-keys.ts",
  "core/model/set-aside.ts",
  "core/model/wait-order.ts",
  "server/console/loss.ts",
  "server/http/browser-session.ts",
  "package.json",
  "package-lock.json",
]

const BUILD_TIMEOUT_MS = 300_000

/** How long an old build stays in the cache: long enough for every server to have read the build that it chose. */
const KEEP_MS = 3_600_000

/** The paths of the files in a folder, relative to it, with `/` on every system. */
export const filesIn = (folder: string): ReadonlyArray<string> =>
  readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)).replaceAll("\\", "/"))
    .toSorted()

const hashOfInputs = (root: string): string => {
  const folders = INPUT_FOLDERS.filter((folder) => existsSync(join(root, folder)))
  const files = folders.flatMap((folder) => filesIn(join(root, folder)).map((file) => `${folder}/${file}`))
  const sources = files.filter((file) => !file.endsWith(".d.ts"))
  const hash = createHash("sha256")
  for (const file of [...sources, ...OTHER_INPUTS]) {
    if (existsSync(join(root, file))) hash.update(`\0${file}\0`).update(readFileSync(join(root, file)))
  }
  return hash.digest("hex").slice(0, 16)
}

/** Removes what is much older than the current build. Both times are the file system's, whose clock may not be ours. */
const removeOldBuilds = async (cache: string, current: string): Promise<void> => {
  const builtAt = (await stat(current)).mtimeMs
  for (const name of await readdir(cache)) {
    const folder = join(cache, name)
    if ((await stat(folder)).mtimeMs < builtAt - KEEP_MS) await rm(folder, { recursive: true, force: true })
  }
}

/** Runs Vite. An interruption kills it and waits for its end, so that it writes nothing afterwards. */
const runVite = (root: string, outDir: string) => {
  // Each build has a folder of its own, so several may run at once.
  const args = [VITE, "build", "--config", CONFIG, "--configLoader", "native", "--bypass-lock", "--outDir", outDir]
  // The server's variables hold secrets, and a NODE_ENV that would change the build.
  const env = { PATH: process.env["PATH"] }
  return Effect.acquireUseRelease(
    Effect.try(() => promisify(execFile)(process.execPath, args, { cwd: root, env, timeout: BUILD_TIMEOUT_MS })),
    (running) => Effect.tryPromise(() => running),
    (running) =>
      Effect.promise(() => {
        running.child.kill("SIGKILL")
        return Promise.allSettled([running])
      }),
  )
}

/**
 * Builds the console into a folder. It appears under its name at once and whole, so several servers can build at the
 * same time.
 */
const buildInto = Effect.fnUntraced(function* (root: string, folder: string) {
  const cache = join(root, CACHE)
  yield* Effect.try(() => mkdirSync(cache, { recursive: true }))
  const draft = yield* Effect.acquireRelease(
    Effect.try(() => mkdtempSync(`${folder}-`)),
    (path) => Effect.ignore(Effect.tryPromise(() => rm(path, { recursive: true, force: true }))),
  )
  yield* runVite(root, draft)
  yield* Effect.uninterruptible(
    Effect.tryPromise(() =>
      rename(draft, folder).catch((error: unknown) => existsSync(folder) || Promise.reject(error)),
    ),
  )
  // Another server may be removing them too. A build that was only half removed would be taken for a whole one.
  yield* Effect.uninterruptible(Effect.ignore(Effect.tryPromise(() => removeOldBuilds(cache, folder))))
}, Effect.scoped)

const whyNotBuilt = (cause: unknown): string => {
  const { syscall, code, stderr } = cause as NodeJS.ErrnoException & { readonly stderr?: string }
  if (syscall !== undefined) {
    return `The console cannot be built: ${syscall} failed with ${code}. The server must be able to write to ${CACHE}. Or run the package, which has the console built.`
  }
  const output = stripVTControlCharacters(stderr ?? "").replaceAll(/^\s+at .*\n?/gm, "")
  return `The console's build failed. Run \`npm ci\`, then load this page again.\n\n${output.slice(0, 4_000)}`.trim()
}

/**
 * The folder of the built console. A package has one. A checkout builds it in a child process, unless it is cached.
 * That happens when the demo starts or the console is first opened, and needs the development dependencies and a
 * writable `node_modules`.
 */
export const builtConsole = Effect.fnUntraced(function* (root: string) {
  if (!existsSync(join(root, APP))) return join(root, PACKAGED)
  const unavailable = ({ cause }: Error) =>
    new ConsoleUnavailable({ message: whyNotBuilt(cause).replaceAll(root, "."), cause })
  const hash = yield* Effect.try(() => hashOfInputs(root)).pipe(Effect.mapError(unavailable))
  const folder = join(root, CACHE, hash)
  if (existsSync(folder)) return folder
  if (!existsSync(join(root, VITE))) {
    return yield* new ConsoleUnavailable({
      message:
        "The console cannot be built without the development dependencies. Run `npm ci --include=dev`, then load this page again.",
    })
  }
  yield* Effect.mapError(buildInto(root, folder), unavailable)
  return folder
})

/** The build that began before the server, if any. The server waits for it, instead of starting a second one. */
export const EarlyBuild = Context.Reference<Fiber.Fiber<unknown, ConsoleUnavailable> | null>(
  "blockwatcher/EarlyBuild",
  {
    defaultValue: () => null,
  },
)

/**
 * Builds the console in the background. If that fails, the server tries again, and reports why.
 *
 * Every step up to Vite's start is synchronous, so that Vite already runs while the server's imports block this thread.
 */
export const earlyBuildLayer = (root: string): Layer.Layer<never> =>
  Layer.effect(EarlyBuild, Effect.forkScoped(builtConsole(root), { startImmediately: true }))
