/* Finds the line of a plugin that has thrown an error. */
import { fileURLToPath } from "node:url"
import { Result } from "effect"
import { errorText } from "../../base/error-text.ts"

const FRAME = /^ +at (?:async )?(?:.*? \()??((?:file:|\/|[A-Za-z]:\\).*):(\d+):\d+\)?$/gm

/** The `file:line` of each frame in an error's stack, innermost first. */
export const placesIn = ({ stack = "" }: Error): ReadonlyArray<string> =>
  Array.from(
    stack.matchAll(FRAME),
    ([, file = "", line]) => `${file.startsWith("file:") ? fileURLToPath(file) : file}:${line}`,
  )

const OWN_FOLDERS = ["core", "plugins", "server"].map((name) =>
  fileURLToPath(new URL(`../../../${name}/`, import.meta.url)),
)

const isOfRuntime = (place: string) => OWN_FOLDERS.some((folder) => place.startsWith(folder))

/** The errors that JavaScript itself throws. Their messages say little without a place. */
const BUGS = new Set(["TypeError", "ReferenceError", "RangeError", "SyntaxError"])

/** Where a plugin has a bug, if the error is one. Its own files come before the packages that it uses. */
export const placeOfBug = (error: unknown): string | undefined =>
  Result.try(() => {
    if (!(error instanceof Error && BUGS.has(error.name))) return undefined
    const places = placesIn(error).filter((place) => !isOfRuntime(place) && !/node_modules.effect[\\/]/.test(place))
    return places.find((place) => !place.includes("node_modules")) ?? places[0]
  }).pipe(Result.getOrUndefined)

/** What an error without a message says, such as the tagged error `class Away extends Data.TaggedError("Away") {}`. */
const withoutMessage = (error: unknown): string =>
  Result.try(() => {
    if (!(error instanceof Error)) return ""
    return "reason" in error && typeof error.reason === "string" ? error.reason : error.name
  }).pipe(Result.getOrElse(() => ""))

/** @internal The message of whatever a plugin threw, and for a bug its file and line. It never throws itself. */
export const thrownText = (error: unknown): string => {
  const place = placeOfBug(error)
  const text = errorText(error) || withoutMessage(error)
  return place === undefined ? text : `${text} (${place})`
}
