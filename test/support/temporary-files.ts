import { accessSync, chmodSync, constants, mkdtempSync, rmSync, statfsSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

const MEMORY = "/dev/shm"

const NEEDED_BYTES = 4 * 2 ** 30

/** Containers often make it small, or forbid running files from it. */
const isUsable = (): boolean => {
  const probe = join(MEMORY, `blockwatcher-probe-${process.pid}`)
  try {
    writeFileSync(probe, "", { mode: 0o700 })
    accessSync(probe, constants.X_OK)
    const { bavail, bsize } = statfsSync(MEMORY)
    return bavail * bsize >= NEEDED_BYTES
  } catch {
    return false
  } finally {
    rmSync(probe, { force: true })
  }
}

/** Where temporary files cost least. */
export const fastestFolder = (): string => (isUsable() ? MEMORY : tmpdir())

/**
 * Before all tests: gives the run its own temporary folder, so that it meets no files of other runs or users.
 * It is in memory if possible. Tests kill processes, so they need no real disk syncs.
 */
export default (): (() => void) => {
  const folder = mkdtempSync(join(fastestFolder(), "tests-"))
  // PostgreSQL may run as another user.
  chmodSync(folder, 0o1777)
  process.env["TMPDIR"] = folder
  return () => rmSync(folder, { recursive: true, force: true })
}
