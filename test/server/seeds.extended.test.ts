import { mkdir, mkdtemp, rename, rm, stat, utimes, writeFile } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { NodeServices } from "@effect/platform-node"
import { Effect, Exit, Layer, Logger, Scope } from "effect"
import { afterEach, assert, beforeEach, describe, it } from "vitest"
import { Seeds } from "../../core/services/seeds.ts"
import { StorageError } from "../../core/storage/error.ts"
import { openSeeds } from "../../server/cli/runtime/offline.ts"
import { checkSeeds, followSeeds, readSeeds, type SeedsRefused } from "../../server/seeds.ts"
import { seedStatusLayer } from "../../server/seeds/status.ts"
import { FakeEngine } from "./fake-engine.ts"
import { waitUntilAsync } from "../support/wait.ts"

let directory: string
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "seeds-"))
  for (const folder of ["networks", "monitors"]) await mkdir(join(directory, folder))
  await writeFile(join(directory, "networks/b.json"), `{"id":"b"}`)
  await writeFile(join(directory, "networks/a.json"), `{"id":"a"}`)
  await writeFile(join(directory, "networks/notes.txt"), "not a seed")
  await writeFile(join(directory, "monitors/m.json"), `{"id":"m"}`)
})
afterEach(() => rm(directory, { recursive: true }))

const read = () =>
  Effect.runPromise(
    Effect.result(readSeeds(directory)).pipe(Effect.provide(Layer.merge(NodeServices.layer, new FakeEngine().layer))),
  )

/** Follows the directory until the returned close is called. */
const follow = async (engine: Pick<FakeEngine, "layer">) => {
  const log: Array<string> = []
  const scope = Scope.makeUnsafe()
  const exit = await Effect.runPromiseExit(
    followSeeds(directory).pipe(
      Scope.provide(scope),
      Effect.provide(
        Layer.mergeAll(
          NodeServices.layer,
          engine.layer,
          Logger.layer([Logger.make(({ message }) => void log.push(String(message)))]),
        ),
      ),
    ),
  )
  return { exit, log, close: () => Effect.runPromise(Scope.close(scope, Exit.void)) }
}

describe("the seeds directory", () => {
  it("is read by kind, in the order of the names", async () => {
    const result = await read()
    assert.deepEqual(result._tag === "Success" ? result.success : null, [
      { kind: "network", path: "networks/a.json", text: `{"id":"a"}` },
      { kind: "network", path: "networks/b.json", text: `{"id":"b"}` },
      { kind: "monitor", path: "monitors/m.json", text: `{"id":"m"}` },
    ])
  })

  it("fails the check and the start if all its seeds are overlooked", async () => {
    const [wrong, layer] = [
      join(directory, "monitors"),
      Layer.mergeAll(NodeServices.layer, new FakeEngine().layer, seedStatusLayer),
    ]
    const [checked, opened, followed] = await Effect.all([
      Effect.flip(checkSeeds(wrong)),
      Effect.flip(openSeeds(wrong)),
      Effect.flip(followSeeds(wrong)),
    ]).pipe(Effect.scoped, Effect.provide(layer), Effect.runPromise)
    for (const { message } of [checked, opened, followed]) assert.include(message, "m.json is not read")
  })

  it("tells what lies where no seeds are read", async () => {
    await mkdir(join(directory, "monitor"))
    const { log, close } = await follow(new FakeEngine())
    assert.isTrue(log.some((line) => line.startsWith("monitor in ") && line.includes("networks/, monitors/, sinks/")))
    await close()
  })

  it("lists every file that cannot be read, and what is wrong with the others", async () => {
    await writeFile(join(directory, "networks/a.json"), "refuse me")
    await mkdir(join(directory, "networks/c.json"))
    await mkdir(join(directory, "monitors/d.json"))
    const result = await read()
    assert.isTrue(result._tag === "Failure" && result.failure._tag === "SeedsRefused")
    const { problems } = (result as { readonly failure: SeedsRefused }).failure
    assert.deepEqual(
      problems.map(({ path }) => path),
      ["networks/c.json", "monitors/d.json", "networks/a.json"],
    )
  })

  it("is applied at once, and again when a file changed, came, or was replaced", async () => {
    const engine = new FakeEngine()
    const { close, exit } = await follow(engine)
    assert.isTrue(Exit.isSuccess(exit))
    assert.strictEqual(engine.seeds.length, 1)
    await mkdir(join(directory, "sinks"))
    await writeFile(join(directory, "sinks/s.json"), `{"id":"s"}`)
    await waitUntilAsync("the new file was applied", () => engine.seeds.at(-1)!.length === 4)
    await writeFile(join(directory, "networks/a.json"), `{"id":"a","changed":1}`)
    await waitUntilAsync("the changed file was applied", () => engine.seeds.at(-1)![0]!.text.includes("changed"))
    await writeFile(join(directory, "b.tmp"), `{"id":"b","replaced":1}`)
    await rename(join(directory, "b.tmp"), join(directory, "networks/b.json"))
    await waitUntilAsync("the replaced file was applied", () => engine.seeds.at(-1)![1]!.text.includes("replaced"))
    await close()
  })

  it("sees an edit that keeps the size and the time of a file that was read long ago", async () => {
    const file = join(directory, "networks/a.json")
    await utimes(file, 1, 1)
    const { ctimeMs } = await stat(file)
    await waitUntilAsync("the file has settled", () => Date.now() - ctimeMs > 2100)
    const engine = new FakeEngine()
    const { close } = await follow(engine)
    for (const text of [`{"id":"x"}`, `{"id":"y"}`]) {
      await writeFile(file, text)
      await utimes(file, 1, 1)
      await waitUntilAsync("the edit was applied", () => engine.seeds.at(-1)![0]!.text === text)
    }
    assert.deepEqual(
      engine.seeds.at(-1)!.map(({ text }) => text),
      [`{"id":"y"}`, `{"id":"b"}`, `{"id":"m"}`],
    )
    await close()
  })

  it("logs a defect, and still applies the next change", async () => {
    const engine = new FakeEngine()
    const dying = Layer.effect(
      Seeds,
      Effect.map(Seeds, (seeds) =>
        Seeds.of({
          ...seeds,
          apply: (files) => (files[0]!.text.includes("fatal") ? Effect.die(new Error("a bug")) : seeds.apply(files)),
        }),
      ),
    )
    const { close, log } = await follow({ layer: Layer.provideMerge(dying, engine.layer) })
    await writeFile(join(directory, "networks/a.json"), `{"id":"a","fatal":1}`)
    await waitUntilAsync("the defect is logged", () => log.some((line) => line.includes("a bug")))
    await writeFile(join(directory, "networks/a.json"), `{"id":"a","changed":1}`)
    await waitUntilAsync("the change was applied", () => engine.seeds.length === 2)
    await close()
  })

  it("applies a change that was made during a database outage once the database is back", async () => {
    const engine = new FakeEngine()
    const down = new StorageError({ operation: "change", reason: "connection refused", retryable: true })
    let isDown = false
    const failing = Layer.effect(
      Seeds,
      Effect.map(Seeds, (seeds) =>
        Seeds.of({ ...seeds, apply: (files) => (isDown ? Effect.fail(down) : seeds.apply(files)) }),
      ),
    )
    const { close, log } = await follow({ layer: Layer.provideMerge(failing, engine.layer) })
    isDown = true
    await writeFile(join(directory, "networks/a.json"), `{"id":"a","changed":1}`)
    await waitUntilAsync("the outage is logged", () => log.some((line) => line.includes("connection refused")))
    isDown = false
    await waitUntilAsync("the change was applied", () => engine.seeds.length === 2)
    await close()
  })

  it("stops the start when it is refused, with the files' names", async () => {
    await writeFile(join(directory, "networks/a.json"), "refuse me")
    await writeFile(join(directory, "monitors/m.json"), "refuse me")
    const { exit, close } = await follow(new FakeEngine())
    assert.match(JSON.stringify(exit), /networks\/a\.json.*asks to be refused.*monitors\/m\.json/)
    await close()
  })

  it("changes nothing when a later set is refused, and goes on once it is mended", async () => {
    const engine = new FakeEngine()
    const { close, log } = await follow(engine)
    await writeFile(join(directory, "networks/a.json"), "refuse me")
    await waitUntilAsync("the refusal is logged", () =>
      log.some((line) => line.includes("networks/a.json: asks to be refused")),
    )
    assert.strictEqual(engine.seeds.length, 1)
    await writeFile(join(directory, "networks/a.json"), `{"id":"a","mended":1}`)
    await waitUntilAsync("the mended set was applied", () => engine.seeds.length === 2)
    await close()
  })
})
