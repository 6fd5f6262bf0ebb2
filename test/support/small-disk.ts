import { execFileSync } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect } from "effect"
import { temporaryFolder } from "./process.ts"

const mount = (at: string, megabytes: number) =>
  execFileSync("mount", ["-t", "tmpfs", "-o", `size=${megabytes}m`, "none", at], { stdio: "ignore" })
const unmount = (at: string) => execFileSync("umount", ["-l", at], { stdio: "ignore" })

export const canMount = ((): boolean => {
  const at = mkdtempSync(join(tmpdir(), "blockwatcher-mount-"))
  try {
    mount(at, 1)
    unmount(at)
    return true
  } catch {
    return false
  } finally {
    rmSync(at, { recursive: true })
  }
})()

/** A folder with a file system of its own, until the scope closes. */
export const smallDisk = (megabytes: number) =>
  Effect.tap(temporaryFolder, (at) =>
    Effect.acquireRelease(
      Effect.sync(() => mount(at, megabytes)),
      () => Effect.sync(() => unmount(at)),
    ),
  )
