/*
 * A change can span files, and nobody can tell which half of it is harmless. So while a file that was applied before is
 * ignored, no change of the other files is applied.
 */
import { firstFew } from "../../base/text.ts"
import type { SeedRecord } from "../../storage/stored.ts"
import type { CurrentDefinitions } from "../check/definitions.ts"
import { Conflict } from "../error.ts"
import { idOf } from "./check.ts"
import { isStillStored } from "./leftovers.ts"
import { fileOf, isFile, recordsOf } from "./origins.ts"
import type { Seed } from "./read.ts"

/**
 * The files that were applied before, and that are still there but are no longer read. For example, their folder has
 * become a link to nothing.
 *
 * @param ignored the paths of the files and folders that are not read as seeds
 */
export const findLeftOut = (
  current: CurrentDefinitions,
  seeds: ReadonlyArray<Seed>,
  ignored: ReadonlyArray<string>,
): ReadonlyArray<string> => {
  const seedOf = recordsOf(seeds.map((seed) => ({ ...seed, id: idOf(seed) })))
  // A resource that has moved to one of the applied files, or was deleted, no longer depends on its former file.
  const isElsewhere = (record: SeedRecord) =>
    isFile(record.path) && !seedOf(record.kind, record.id) && isStillStored(current, record)
  const files = new Set(current.catalog.seeds.records.filter(isElsewhere).map(({ path }) => fileOf(path)))
  return [...files].filter((path) => ignored.includes(path) || ignored.includes(path.split("/")[0]!))
}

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
      "the log says why each is ignored, so correct that or remove the file",
  })
