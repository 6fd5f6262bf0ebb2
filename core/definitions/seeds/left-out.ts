/*
 * A change can span files, and nobody can tell which half of it is harmless. So while a file that was applied before is
 * broken, unreadable, or changed but left out, no change of the other files is applied.
 */
import { Effect } from "effect"
import { firstFew } from "../../base/text.ts"
import type { SeedRecord } from "../../storage/stored.ts"
import type { CurrentDefinitions } from "../check/definitions.ts"
import { Conflict } from "../error.ts"
import { idOf } from "./check.ts"
import { isStillStored } from "./leftovers.ts"
import { fileOf, isFile, recordsOf } from "./origins.ts"
import { readSeedFiles, type Seed, type SeedFile } from "./read.ts"

/** A seed file that a start leaves out. Its text is null if it cannot be read. */
export type OmittedFile = Omit<SeedFile, "text"> & { readonly text: string | null }

/** An omitted file, with what reading it has found. */
export interface ReadOmitted extends OmittedFile {
  readonly changed: ReadonlyArray<Seed>
  readonly hasProblems: boolean
}

/** The words of a text that may be ids or values, however broken its syntax is. */
export const wordsOf = (text: string): ReadonlySet<string> => new Set(text.split(/[\s"'[\]{}(),:\\]+/))

/** Whether a file says on purpose that it defines nothing. An empty file may be a copy that has failed. */
const isEmptyList = ({ text }: OmittedFile): boolean => /^\s*\[\s*\]\s*$/.test(text ?? "")

interface Folder {
  /** The files that are being applied, and their seeds. */
  readonly files: ReadonlyArray<SeedFile>
  readonly seeds: ReadonlyArray<Seed>
  /** The paths of the files and folders that are there, but are not read as seeds. */
  readonly ignored: ReadonlyArray<string>
  readonly omitted: ReadonlyArray<OmittedFile>
}

/**
 * Sorts out the files that are not being applied. `blockingFiles` has the paths of those that were applied before and differ now,
 * and `drafts` the omitted files that never were.
 */
export const findLeftOut = Effect.fnUntraced(function* (current: CurrentDefinitions, folder: Folder) {
  const { files, seeds, omitted } = folder
  const origins = current.catalog.seeds
  const read = yield* Effect.forEach(omitted, (file) => readSeedFiles([{ ...file, text: file.text ?? "" }]))
  const seedOf = recordsOf(seeds.map((seed) => ({ ...seed, id: idOf(seed) })))
  // A resource that has moved to one of the applied files, or was deleted, no longer depends on its former file.
  const isElsewhere = (record: SeedRecord) =>
    isFile(record.path) && !seedOf(record.kind, record.id) && isStillStored(current, record)
  const recordsByFile = Map.groupBy(origins.records.filter(isElsewhere), ({ path }) => fileOf(path))

  const present = new Map([...files, ...omitted].map((file) => [file.path, file]))
  const ignored = new Set([...folder.ignored, ...read.flatMap((one) => one.ignored)])
  for (const file of present.values().filter(isEmptyList)) ignored.delete(file.path)
  const blockingFiles = new Set(
    recordsByFile.keys().filter((path) => ignored.has(path) || ignored.has(path.split("/")[0]!)),
  )

  const appliedFiles = new Set(origins.records.map(({ path }) => fileOf(path)))
  const ofVanishedFiles = [...recordsByFile].flatMap(([path, records]) => (present.has(path) ? [] : records))
  const isRenamed = ({ kind, text }: OmittedFile) => {
    const words = wordsOf(text ?? "")
    return ofVanishedFiles.some((record) => record.kind === kind && words.has(record.id))
  }
  const drafts: Array<ReadOmitted> = []
  for (const [i, file] of omitted.entries()) {
    const changed = read[i]!.seeds.filter((seed) => origins.recordOf(seed.kind, idOf(seed))?.hash !== seed.hash)
    const hasProblems = file.text === null || read[i]!.problems.length > 0
    if (!appliedFiles.has(file.path) && !isRenamed(file)) drafts.push({ ...file, changed, hasProblems })
    else if (hasProblems || changed.length > 0) blockingFiles.add(file.path)
  }
  return { blockingFiles: [...blockingFiles], drafts }
})

/**
 * The files of the stored lists that these seeds change or lack. While the seeds are refused, a new customer in such a file
 * stays out of the list, and that customer's payments go unseen.
 */
export const unappliedLists = (current: CurrentDefinitions, seeds: ReadonlyArray<Seed>): ReadonlyArray<string> => {
  const seedOf = recordsOf(seeds.map((seed) => ({ ...seed, id: idOf(seed) })))
  const { records, followed } = current.catalog.seeds
  const paths = records.flatMap(({ kind, id, hash }) => {
    if (kind !== "list" || seedOf(kind, id)?.hash === hash) return []
    return (seedOf(kind, id) ?? followed(kind, id))?.path ?? []
  })
  return [...new Set(paths.map(fileOf))]
}

/** Why no other file's change is applied while these files are left out. */
export const blockedBy = (blockingFiles: ReadonlyArray<string>): Conflict =>
  new Conflict({
    reason:
      `half of a change may be in ${firstFew(blockingFiles, 10)}, which would be left out; ` +
      "correct each file that has a problem, and restore or remove each that has become empty",
  })
