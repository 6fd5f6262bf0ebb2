import { execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { NodeServices } from "@effect/platform-node"
import { assert, describe, it } from "@effect/vitest"
import { Effect, FileSystem } from "effect"
import { readMonitorFile } from "../../../../server/cli/commands/backtest/monitor-file.ts"
import { readTests } from "../../../../server/cli/commands/test/files.ts"
import { readRowsFile } from "../../../../server/cli/commands/watch/rows.ts"

const addressOf = (n: number) => `0x${n.toString(16).padStart(40, "a")}`

const newFolder = FileSystem.FileSystem.use((files) => files.makeTempDirectoryScoped())

const read = (path: string) => readRowsFile(path, () => false)

const withFiles = Effect.provide(NodeServices.layer)

describe("input that is too large", () => {
  /** A pipe that gives a text and then stays open, so that only a refusal ends its reading. */
  const openPipe = Effect.fnUntraced(function* (text: string) {
    const folder = yield* newFolder
    writeFileSync(join(folder, "text"), text)
    execFileSync("mkfifo", [join(folder, "pipe")])
    yield* Effect.acquireRelease(
      Effect.sync(() => spawn("sh", ["-c", "exec cat text - > pipe"], { cwd: folder })),
      (writer) => Effect.promise(async () => writer.kill() && (await once(writer, "exit"))),
    )
    return join(folder, "pipe")
  })

  const rows = (count: number) => Array.from({ length: count }, (_, i) => `${addressOf(i)},Name ${i},1\n`).join("")

  it.live.each([
    ["rows", rows(11_000), /more than 10,000 addresses/],
    ["rows without addresses", "a,b\r".repeat(110_000), /more than 100,000 rows/],
    ["one line", `${addressOf(1)},`.repeat(60_000), /line that is larger/],
  ] as const)("is refused while it is read: %s", ([, text, reason]) =>
    Effect.gen(function* () {
      const refusal = yield* Effect.flip(read(yield* openPipe(text))).pipe(Effect.timeout("20 seconds"))
      assert.match(refusal.reason, reason)
    }).pipe(withFiles),
  )

  it.live("does not include a full table with comments and empty rows", () =>
    Effect.gen(function* () {
      const path = join(yield* newFolder, "full.csv")
      writeFileSync(path, `address,name,chain\n${rows(10_000)}${`# ${addressOf(1)}\n,,\n`.repeat(500)}`)
      assert.lengthOf(yield* read(path), 10_000)
    }).pipe(withFiles),
  )

  it.live("is refused as a monitor or a test, although its size is unknown", () =>
    Effect.gen(function* () {
      const blanks = " ".repeat(64 * 2 ** 20 + 1)
      const asMonitor = Effect.flip(readMonitorFile(yield* openPipe(blanks), null))
      assert.include((yield* Effect.timeout(asMonitor, "20 seconds")).reason, "64 MiB")
      const asTest = Effect.flip(readTests(yield* openPipe(blanks)))
      assert.include(String(yield* Effect.timeout(asTest, "20 seconds")), "64 MiB")
    }).pipe(withFiles),
  )
})
