import { basename, dirname, join } from "node:path"
import { Effect, FileSystem } from "effect"
import { decodeText } from "../../../core/base/for-server.ts"
import { failed } from "../client/command-failed.ts"
import { type NewFile, writeNewFiles } from "./new-files.ts"

/** Encodes the new text of a file, with a byte order mark if its old bytes had one. */
const encodeLike = (old: Uint8Array, text: string): Uint8Array =>
  Buffer.from(old[0] === 0xef && old[1] === 0xbb ? `\uFEFF${text}` : text)

export interface Replacement {
  readonly location: string
  /** The text that the file had when it was read. */
  readonly old: string
  readonly text: string
}

/**
 * Replaces a file's content in one step, so that a server that follows the folder never sees half of it. A link stays a
 * link.
 */
const swap = Effect.fnUntraced(function* (location: string, bytes: Uint8Array) {
  const fileSystem = yield* FileSystem.FileSystem
  const target = yield* fileSystem.realPath(location)
  const temporary = hiddenBeside(target)
  const { mode } = yield* fileSystem.stat(target)
  yield* fileSystem.writeFile(temporary, bytes, { mode: 0o600, flag: "wx" }).pipe(
    Effect.andThen(fileSystem.chmod(temporary, mode)),
    Effect.andThen(fileSystem.rename(temporary, target)),
    Effect.onError(() => Effect.ignore(fileSystem.remove(temporary))),
  )
})

type Removal = Omit<Replacement, "text">

const unchangedBytes = Effect.fnUntraced(function* ({ location, old }: Removal) {
  const bytes = yield* (yield* FileSystem.FileSystem).readFile(location)
  if (decodeText(bytes) === old) return bytes
  return yield* failed(`${location} has changed meanwhile, so nothing was written; run this again`)
})

const hiddenBeside = (path: string): string => join(dirname(path), `.${basename(path)}.${process.pid}.tmp`)

/** Replaces the text of a file, and puts the old content back if its scope fails. */
const replace = Effect.fnUntraced(function* ({ location, old, text }: Replacement) {
  const bytes = yield* unchangedBytes({ location, old })
  yield* Effect.acquireRelease(swap(location, encodeLike(bytes, text)), (_, exit) =>
    exit._tag === "Success" ? Effect.void : Effect.ignore(swap(location, bytes)),
  )
})

/** Hides the file until its scope ends, and puts it back if that fails. */
const remove = Effect.fnUntraced(function* (removal: Removal) {
  const fileSystem = yield* FileSystem.FileSystem
  const hidden = hiddenBeside(removal.location)
  yield* unchangedBytes(removal)
  yield* Effect.acquireRelease(fileSystem.rename(removal.location, hidden), (_, exit) =>
    Effect.ignore(exit._tag === "Success" ? fileSystem.remove(hidden) : fileSystem.rename(hidden, removal.location)),
  )
})

interface Changes {
  readonly replacements: ReadonlyArray<Replacement>
  readonly removals?: ReadonlyArray<Removal>
  readonly files?: ReadonlyArray<NewFile>
}

/** Makes all of these changes in a seeds directory, or none. */
export const changeFiles = (directory: string, { replacements, removals = [], files = [] }: Changes) =>
  Effect.forEach(replacements, replace).pipe(
    Effect.andThen(Effect.forEach(removals, remove)),
    Effect.catchTag("PlatformError", ({ message }) => failed(`cannot update a seed: ${message}; nothing was written`)),
    Effect.andThen(writeNewFiles(directory, files)),
    Effect.scoped,
    Effect.uninterruptible,
  )
