import { execFile } from "node:child_process"
import { createHash } from "node:crypto"
import { existsSync, statSync } from "node:fs"
import { mkdir, rename, rm } from "node:fs/promises"
import { dirname, join } from "node:path"
import { promisify } from "node:util"

const run = promisify(execFile)

/** The cache of unused clusters, keyed by how they were created. */
const FOLDER = join(import.meta.dirname, "../../node_modules/.cache/blockwatcher-test")

/** The server's user, if it differs from this process's. */
export interface Ids {
  readonly uid?: number
  readonly gid?: number
}

const FLAGS = ["--username=postgres", "--auth=trust", "--encoding=UTF8", "--locale=C", "--no-sync", "--no-instructions"]

/** Like most servers, use a locale that does not sort by bytes. */
const ICU = ["--locale-provider=icu", "--icu-locale=en-US"]

/** Files keep their owner and permissions. */
const copy = (from: string, to: string) => run("cp", ["-a", from, to])

/** Creates an empty cluster by copying a cached one, which is faster than initdb. */
export const makeCluster = async (initdb: string, data: string, ids: Ids): Promise<void> => {
  const { size, mtimeMs } = statSync(initdb)
  const name = createHash("sha256").update(JSON.stringify([size, mtimeMs, FLAGS, ICU, ids]))
  const kept = join(FOLDER, `postgres-${name.digest("hex").slice(0, 16)}`)
  if (existsSync(kept)) {
    await copy(kept, data)
    return
  }
  const create = (...flags: ReadonlyArray<string>) =>
    run(initdb, [`--pgdata=${data}`, ...FLAGS, ...flags], { ...ids, cwd: dirname(data) })
  // Some builds lack ICU, such as conda-forge's version 16.
  await create(...ICU).catch((error) => (/ICU is not supported/.test(error.message) ? create() : Promise.reject(error)))
  const unfinished = `${kept}.${process.pid}`
  await mkdir(FOLDER, { recursive: true })
  await copy(data, unfinished)
  // Another process may have made the same meanwhile.
  await rename(unfinished, kept).catch(() => rm(unfinished, { recursive: true }))
}
