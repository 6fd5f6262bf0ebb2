import { realpathSync } from "node:fs"
import { pathToFileURL } from "node:url"
import { Effect, Option, Queue } from "effect"
import { errorText } from "../../../core/base/for-server.ts"
import { backgroundJob, makeTrouble, maskPluginSecrets } from "../../../core/plugin/for-server.ts"

/** How long the last error stays a fault. */
const SHOWN_FOR = "1 hour"

const UNKNOWN_ORIGIN =
  "the server cannot tell which plugin it came from, because its stack leads to none, as when a socket fails without an `error` listener"

/** The code of a system error, such as `ECONNREFUSED`. Unlike its message, it holds no secret. */
const systemCodeOf = (error: unknown): string | undefined =>
  error instanceof Error && "code" in error && /^E[A-Z_]{2,20}$/.test(String(error.code))
    ? String(error.code)
    : undefined

const OWN_FOLDERS = ["client", "core", "plugins", "server"].map(
  (name) => new URL(`../../../${name}/`, import.meta.url).href,
)

const isOwn = (place: string): boolean => OWN_FOLDERS.some((own) => place.startsWith(own))

/** The file URLs and lines of an error's stack. */
const placesOf = (error: unknown): ReadonlyArray<string> =>
  (error instanceof Error ? String(error.stack) : "").replaceAll(/\?version=\d+/g, "").match(/file:\/\/[^\s)]+/g) ?? []

interface UncaughtError {
  readonly text: string
  readonly code: string | undefined
  readonly places: ReadonlyArray<string>
}

/**
 * Keeps the server running after a plugin's unhandled rejection, or a throw in its timer or listener, and reports that as a
 * trouble. Many such errors have no stack that leads to the plugin, so only a throw that leads to the server alone ends it.
 */
export const survivePluginErrors = Effect.fnUntraced(function* (pluginsDir: string) {
  const setTrouble = yield* makeTrouble()
  const folder = pathToFileURL(`${realpathSync(pluginsDir)}/`).href
  const errors = yield* Queue.sliding<UncaughtError>(1)
  const inPlugin = (place: string) => place.startsWith(folder)

  const note = (error: unknown) =>
    void Queue.offerUnsafe(errors, { text: errorText(error), code: systemCodeOf(error), places: placesOf(error) })
  const onException = (error: unknown) => {
    const places = placesOf(error)
    if (!places.some(isOwn) || places.some(inPlugin)) return note(error)
    console.error(error)
    process.exit(1)
  }
  // Never removed: a plugin's timer may still throw while the process exits.
  process.on("unhandledRejection", note).on("uncaughtException", onException)

  const report = Effect.gen(function* () {
    const next = yield* Effect.timeoutOption(Queue.take(errors), SHOWN_FOR)
    if (Option.isNone(next)) return setTrouble(null)
    const { text, code, places } = next.value
    const place = places.find(inPlugin) ?? places.find(isOwn)
    // A stack within the server proves nothing: a plugin may have dropped a promise that the server gave it.
    const isNamed = places.some(inPlugin)
    const who = isNamed ? "a plugin" : "a plugin or the server"
    const doubt = isNamed ? [] : [UNKNOWN_ORIGIN]
    // The text may hold a secret that the plugin has read by itself, so it is kept from the API.
    setTrouble("plugin_uncaught", [place ?? code ?? [], doubt].flat().join("; "))
    const line = `${who} did not handle an error: ${maskPluginSecrets(text)}${place === undefined ? "" : ` (${place})`}`
    yield* Effect.logError([line, ...doubt].join("; "))
  })
  // A timer that keeps throwing must not flood the log.
  yield* Effect.forkScoped(backgroundJob("report the uncaught errors of plugins", report, { after: "1 second" }))
})
