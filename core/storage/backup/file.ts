/*
 * A backup is an SQLite database, whichever database it was made from, followed by a line with its SHA-256. SQLite
 * ignores bytes after the last page, so any SQLite tool can read it. In the backup of an SQLite database, deleted matches
 * can survive in unused pages, but deleted definitions cannot.
 */
import { Effect, Result } from "effect"
import { createHash } from "node:crypto"
import { accessSync, constants, createReadStream, createWriteStream, existsSync, realpathSync, statSync } from "node:fs"
import { appendFile, chmod, mkdtemp, open, readdir, readFile, rename, rm, stat, writeFile } from "node:fs/promises"
import { tmpdir } from "node:os"
import { basename, dirname, join, resolve } from "node:path"
import { pipeline } from "node:stream/promises"
import { isGone, makeHolder } from "../holder.ts"
import { attempt, MaintenanceFailed } from "./error.ts"

const MARK = "\nblockwatcher backup sha256 "
const TRAILER_BYTES = MARK.length + 64
const SMALLEST_PAGE = 512
const WORK_FOLDER = ".blockwatcher-partial-"
/** How many characters `mkdtemp` appends. */
const RANDOM_LENGTH = 6

interface WorkOptions {
  /**
   * Whether the caller's lock keeps others from writing this path. An earlier work folder for it is then abandoned, even
   * if its process cannot be looked up, as after a reboot or the restart of a container.
   */
  readonly isLocked?: boolean
}

const trailerFor = async (path: string, bytes: number): Promise<string> => {
  const hash = createHash("sha256")
  for await (const chunk of createReadStream(path, { end: bytes - 1 })) hash.update(chunk as Buffer)
  return MARK + hash.digest("hex")
}

const readTrailer = async (path: string, size: number): Promise<string> =>
  size <= TRAILER_BYTES ? "" : (await createReadStream(path, { start: size - TRAILER_BYTES }).toArray()).join("")

const flush = async (path: string): Promise<void> => {
  const handle = await open(path)
  await handle.sync().finally(() => handle.close())
}

/** Removes the work folders of commands that were killed. */
const removeAbandoned = async (parent: string, lockedPrefix: string | undefined): Promise<void> => {
  for (const name of await readdir(parent)) {
    if (!name.startsWith(WORK_FOLDER)) continue
    // A folder that is unreadable belongs to another user, or is just being created.
    const holder = await readFile(join(parent, name, "holder"), "utf8").catch(() => "")
    if (name.slice(0, -RANDOM_LENGTH) === lockedPrefix || isGone(holder))
      await rm(join(parent, name), { recursive: true, force: true })
  }
}

/** A path for a temporary database next to `path`, in a private folder that is removed with the scope. */
export const workFile = Effect.fnUntraced(function* (path: string, { isLocked }: WorkOptions = {}) {
  // Absolute, because the driver trims file names.
  const parent = dirname(resolve(path))
  const what = `write to the folder ${parent}`
  const lockedPrefix = isLocked ? `${WORK_FOLDER}${basename(path)}-` : undefined
  yield* attempt(what, () => removeAbandoned(parent, lockedPrefix))
  const folder = yield* Effect.acquireRelease(
    attempt(what, () => mkdtemp(join(parent, lockedPrefix ?? WORK_FOLDER))),
    (made) => Effect.promise(() => rm(made, { recursive: true, force: true })),
  )
  yield* attempt(what, () => writeFile(join(folder, "holder"), makeHolder()))
  return join(folder, "copy.db")
})

const isWritable = (folder: string): boolean => Result.isSuccess(Result.try(() => accessSync(folder, constants.W_OK)))

/** The place for work files that have no other. In some containers, only the working directory is writable. */
export const temporaryPlace = (): string => resolve([tmpdir(), "."].find(isWritable) ?? tmpdir(), "blockwatcher")

export const isStandardInput = (path: string): boolean => path === "-" || path === "/dev/stdin"

/** Whether a path is a regular file, beside which other files can be written. */
export const isInWritableFolder = (path: string): boolean =>
  !isStandardInput(path) && existsSync(path) && statSync(path).isFile() && isWritable(dirname(path))

/**
 * Returns a path at which SQLite can open a backup. It opens no pipe, and no file in WAL mode in a read-only folder, so
 * such a backup is copied to a work file next to `place`.
 */
export const openablePath = Effect.fnUntraced(function* (file: string, place: string) {
  if (isInWritableFolder(file)) return file
  const work = yield* workFile(place)
  yield* attempt(`read ${file}`, async () => {
    if (isStandardInput(file)) return pipeline(process.stdin, createWriteStream(work))
    // The logs lie beside the target of a link.
    const path = statSync(file).isFile() ? realpathSync(file) : file
    for (const suffix of ["", ...["-wal", "-journal"].filter((log) => existsSync(path + log))])
      await pipeline(createReadStream(path + suffix), createWriteStream(work + suffix))
  })
  return work
})

/** Moves a finished work file into place, atomically and durably. Only its owner can read it. */
export const publish = async (work: string, path: string): Promise<void> => {
  await chmod(work, 0o600)
  await flush(work)
  await rename(work, path)
  await flush(dirname(path))
}

const isReplaceable = async (path: string): Promise<boolean> => {
  if (!existsSync(path)) return true
  const found = await stat(path)
  return found.isFile() && (found.size === 0 || (await readTrailer(path, found.size)).startsWith(MARK))
}

/** Writes a backup of the database that `copyTo` creates. It replaces an earlier backup, but no other file. */
export const writeBackup = Effect.fnUntraced(function* <A, E>(
  path: string,
  copyTo: (work: string) => Effect.Effect<A, E>,
  options?: WorkOptions,
) {
  if (!(yield* attempt(`read ${path}`, () => isReplaceable(path)))) {
    return yield* new MaintenanceFailed({ reason: `${path} exists and is not a backup. Name another file` })
  }
  const work = yield* workFile(path, options)
  const result = yield* copyTo(work)
  yield* attempt(`write ${path}`, async () => {
    await appendFile(work, await trailerFor(work, (await stat(work)).size))
    await publish(work, path)
  })
  return result
}, Effect.scoped)

/** Whether the checksum is right. A plain SQLite file, which consists of whole pages, has none and passes. */
export const checksumHolds = (path: string): Effect.Effect<boolean, MaintenanceFailed> =>
  attempt(`read ${path}`, async () => {
    const { size } = await stat(path)
    const trailer = await readTrailer(path, size)
    if (!trailer.startsWith(MARK)) return size % SMALLEST_PAGE === 0
    return trailer === (await trailerFor(path, size - TRAILER_BYTES))
  })
