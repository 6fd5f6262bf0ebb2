import { rm } from "node:fs/promises"
import { join } from "node:path"
import { Effect } from "effect"
import { type Failpoint, news } from "../support/failpoints.ts"
import { launchServe, type Server, writeFiles } from "../support/process.ts"

const PROGRAM = join(import.meta.dirname, "../support/failpoint-server.ts")

interface Setting {
  /** Holds the failpoint's file. */
  readonly folder: string
  readonly variables: Readonly<Record<string, string>>
}

/** Starts a server, whose failpoint is set before, or later by `arm`. */
export const launchWithFailpoint = Effect.fnUntraced(function* (
  { folder, variables }: Setting,
  failpoint: Failpoint | null,
  env: Readonly<Record<string, string>> = {},
) {
  const file = join(folder, "failpoint")
  yield* Effect.promise(() => rm(file, { force: true }))
  if (failpoint !== null) yield* writeFiles(folder, { failpoint })
  return yield* launchServe(variables, { program: PROGRAM, env: { ...env, FAILPOINT: file } })
})

export const arm = Effect.fnUntraced(function* ({ folder }: Setting, server: Server, failpoint: Failpoint) {
  yield* writeFiles(folder, { failpoint })
  process.kill(server.pid, "SIGUSR2")
  yield* server.waitUntil("its failpoint is set", () => server.output.stderr.includes(news.set(failpoint)))
})
