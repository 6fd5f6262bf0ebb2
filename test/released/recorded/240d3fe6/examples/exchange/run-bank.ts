import { spawn } from "node:child_process"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { Effect, type Scope } from "effect"

const PROGRAM = join(import.meta.dirname, "bank/server.ts")

/**
 * Runs the bank as a child process until the scope closes, and returns its URL. It is detached, so Ctrl-C does not
 * reach it and in-flight calls can finish.
 */
export const runBank = (file: string): Effect.Effect<string, Error, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() =>
      spawn(process.execPath, [PROGRAM, "--file", file], {
        detached: true,
        stdio: ["ignore", "pipe", "inherit", "ipc"],
      }),
    ),
    (bank) => Effect.sync(() => bank.kill()),
  ).pipe(
    Effect.flatMap((bank) =>
      Effect.tryPromise({
        try: async () => {
          for await (const line of createInterface({ input: bank.stdout! })) {
            const url = /^bank: open (\S+)$/.exec(line)?.[1]
            if (url !== undefined) return url
          }
          throw new Error("the bank exited before it was listening")
        },
        catch: (error) => (error instanceof Error ? error : new Error(String(error))),
      }),
    ),
  )
